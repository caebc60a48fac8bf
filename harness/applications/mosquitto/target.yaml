# Retained messages of QoS 1 as registers.
name: mosquitto
package: mosquitto python3
requires: [/usr/sbin/mosquitto]
unprivileged: true
ports: {client: 1883}
supports: [read, write]
promises: linearizable
# Mosquitto keeps messages in memory. It counts whole seconds, so it saves up to 2 s apart, and the name of a saved file
# is durable only with the next one.
may_lose: {within: 5s, by: kill}
programs:
  - name: mosquitto
    command: [/usr/sbin/mosquitto, -c, mosquitto.conf]
    files:
      mosquitto.conf: |
        listener {port.client} {address}
        allow_anonymous true
        set_tcp_nodelay true
        persistence true
        persistence_location {data}/
        autosave_interval 1
ready: {port: client}
client: {command: [/usr/bin/python3, client.py]}
vary: {nodes: [1]}
