# etcd, whose clients change a key and read what it was before in one transaction.
name: etcd-transaction
package: etcd-server python3
options:
  binary: etcd                   # or the path of another version
  before: "yes"                  # no: transactions only write
requires: [python3]
version: "{option.binary} --version | sed -n 's/^etcd Version: //p'"
ports: {client: 2379, peer: 2380}
lists: {peers: {each: "{name}=http://{address}:{port.peer}", join: ","}}
promises: linearizable
supports: [read, write]

programs:
  - name: etcd
    command:
      ["{option.binary}", --name, "{name}", --data-dir, "{data}/etcd", --initial-cluster, "{peers}",
       --listen-client-urls, "http://{address}:{port.client}", --advertise-client-urls, "http://{address}:{port.client}",
       --listen-peer-urls, "http://{address}:{port.peer}", --initial-advertise-peer-urls, "http://{address}:{port.peer}"]
    env: {ETCD_UNSUPPORTED_ARCH: arm64}   # etcd 3.4 needs this on ARM

ready: {http: /health, port: client, contains: '"true"'}
trouble: ["panic: "]

# As operators do it all the time: etcd forgets the revisions before the present one.
maintenance: {compact: [python3, "{dir}/compact.py", "{address}", "{port.client}"]}

client: {command: [python3, client.py], env: {BEFORE: "{option.before}"}}
