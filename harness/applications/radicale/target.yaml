# Address books over CardDAV. Radicale flushes each file and its folder by default.
name: radicale
package: radicale
requires: [/usr/bin/radicale]
ports: {client: 5232}
programs:
  - name: radicale
    command: [/usr/bin/radicale, --config, radicale.conf]
    files:
      radicale.conf: |
        [server]
        hosts = {address}:{port.client}
        [auth]
        type = none
        [storage]
        filesystem_folder = {data}/collections
ready: {http: /.web/, port: client}
client: {command: [/usr/bin/python3, workload.py]}
vary: {nodes: [1]}
