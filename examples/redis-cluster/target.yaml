# Redis Cluster: two servers on each node, three masters and three replicas in all. A third of the keys is at each.
name: redis-cluster
package: redis-server python3-redis
options:
  python: /usr/bin/python3       # an interpreter that has redis-py
  no_failover: "no"              # yes: no replica takes over, so whatever a master has stays
requires: [redis-server, redis-cli]
version: "'{option.python}' -c 'import redis' && redis-server --version"
ports: {client: 6379, second: 6380}
lists:
  firsts: {each: "{address}:{port.client}", join: " "}
  seconds: {each: "{address}:{port.second}", join: " "}
promises: sequential             # what people take it for; its documentation promises less
supports: [set.add, set.read]

programs:
  - name: first
    command: [redis-server, redis.conf, --port, "{port.client}", --cluster-config-file, first.nodes]
    files:
      redis.conf: |
        bind {address}
        protected-mode no
        save ""
        cluster-enabled yes
        cluster-node-timeout 2000
        cluster-require-full-coverage no
        cluster-replica-no-failover {option.no_failover}
  - name: second
    command: [redis-server, redis.conf, --port, "{port.second}", --cluster-config-file, second.nodes]

bootstrap:
  after: {port: second}
  command: redis-cli --cluster create {firsts} {seconds} --cluster-replicas 1 --cluster-yes

# The cluster is whole, and every replica has its master's data.
ready: {command: [sh, "{dir}/ready.sh", "{address}", "{port.client}", "{port.second}"]}
trouble: ["Guru Meditation", "' is not true", "crashed by signal"]

client: {command: ["{option.python}", client.py]}

vary:
  nodes: 3
  leave_out: [kill, slow-disk]             # nothing is saved to disk
  workloads: {set: {every_node: false}}    # a key is on one primary only
