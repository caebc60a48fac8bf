# Redis with a Sentinel on every node: replication is asynchronous, Sentinels vote on who is master.
name: redis
package: redis-server redis-sentinel python3-redis
options:
  python: /usr/bin/python3       # an interpreter that has redis-py
version: "'{option.python}' -c 'import redis' && redis-server --version"
requires: [redis-sentinel, redis-cli]
ports: {client: 6379, sentinel: 26379}
promises: sequential             # what people take it for; its documentation promises less
supports: [set.add, set.read]

setup:                           # once, for Redis and Sentinel rewrite their own configuration
  - on: first
    files: {redis.conf: "bind {address}\nport {port.client}\nsave \"\"\nprotected-mode no\n"}
  - on: rest
    files:
      redis.conf: |
        bind {address}
        port {port.client}
        save ""
        protected-mode no
        replicaof {first.address} {port.client}
  - files:
      sentinel.conf: |
        bind {address}
        port {port.sentinel}
        protected-mode no
        sentinel monitor main {first.address} {port.client} 2
        sentinel down-after-milliseconds main 1000
        sentinel failover-timeout main 3000

programs:
  - {name: redis, command: [redis-server, redis.conf]}
  - {name: sentinel, command: [redis-sentinel, sentinel.conf]}

# A node serves when it is what the Sentinels take it for.
ready: {command: [sh, "{dir}/ready.sh", "{address}"]}
leader: {command: "redis-cli -h {address} role", contains: master}
trouble: ["Guru Meditation", "' is not true", "crashed by signal"]

client: {command: ["{option.python}", client.py]}
