# One server, and a client whose `retry` is the mistake.
name: toy-lists
package: python3
requires: [python3]
options: {retry: "yes", transport: tcp}
ports: {client: 7000}
promises: linearizable
supports: [set.add, set.read]
vary: {nodes: 1, leave_out: [kill, slow-disk, disk-error, disk-full, clock]}   # the lists are in memory
programs:
  - {name: server, command: [python3, "{dir}/server.py", "{address}", "{port.client}"]}
ready: {port: client}
client: {command: [python3, "{dir}/client.py"], per_process: true}
