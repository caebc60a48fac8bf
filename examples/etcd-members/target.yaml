# etcd, described so that nodes can leave it and come back while it serves.
name: etcd-described
package: etcd-server python3
version: [etcd, --version]
ports: {client: 2379, peer: 2380}
lists: {peers: {each: "{name}=http://{address}:{port.peer}"}}
promises: linearizable
supports: [read, write, cas]

programs:
  - name: etcd
    command: &etcd
      [etcd, --name, "{name}", --data-dir, "{data}/etcd", --heartbeat-interval, "50", --election-timeout, "500",
       --listen-client-urls, "http://{address}:{port.client}", --advertise-client-urls, "http://{address}:{port.client}",
       --listen-peer-urls, "http://{address}:{port.peer}", --initial-advertise-peer-urls, "http://{address}:{port.peer}",
       --initial-cluster, "{peers}"]
    env: {ETCD_UNSUPPORTED_ARCH: arm64}   # etcd 3.4 needs this on ARM

ready: {http: /health, port: client, contains: '"true"'}
trouble: ["panic: "]

# Commands run on a node that is a member. A server that was removed is started with an empty folder, is told of the
# members that there are, and that they exist already.
members:
  list: [python3, "{dir}/members.py", "{address}", list]
  add: [python3, "{dir}/members.py", "{address}", add, "http://{member.address}:{port.peer}"]
  remove: [python3, "{dir}/members.py", "{address}", remove, "http://{member.address}:{port.peer}"]
  joining: [{name: etcd, command: *etcd, env: {ETCD_INITIAL_CLUSTER_STATE: existing, ETCD_UNSUPPORTED_ARCH: arm64}}]
  keeps_data: false

client: {command: [python3, client.py]}
