# One Redis server. Further nodes would be servers that know nothing of each other.
name: redis
package: redis-server python3
options: {fsync: always}         # always | everysec | "no"
version: [redis-server, --version]
ports: {client: 6379}
supports: [set.add, set.read]
programs:
  - name: redis
    command: [redis-server, --port, "{port.client}", --protected-mode, "no", --save, "",
              --appendonly, "yes", --appendfsync, "{option.fsync}"]
ready: {command: [redis-cli, -p, "{port.client}", ping], contains: PONG}
trouble: ["Guru Meditation", "' is not true", "crashed by signal"]
client: {command: [python3, client.py]}
vary: {nodes: 1, leave_out: {fsync=everysec: [power-loss], fsync=no: [power-loss]}}
