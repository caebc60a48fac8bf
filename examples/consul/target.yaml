# Consul: writes and compare-and-sets of its key-value store go through the leader, and reads are answered by it.
name: consul
install: |
  micromamba create -y -n consul -c conda-forge consul
  micromamba activate consul
options:
  reads: consistent              # consistent (the leader asks the others first), default or stale (any server answers)
requires: [consul, python3]
version: "consul version | sed -n 's/^Consul v//p'"
ports: {client: 8500, server: 8300, lan: 8301, wan: 8302}
lists: {others: {each: '"{address}"', of: others, join: ", "}}
# Consul promises current values only for `consistent` reads. The other modes are checked as sequential, which it does not
# promise either.
promises: {default: sequential, reads=consistent: linearizable}
supports: [read, write, cas]

programs:
  - name: consul
    command: [consul, agent, -config-file, "{data}/consul.json", -data-dir, "{data}/consul"]
    files:
      consul.json: |
        {
          "server": true, "bootstrap_expect": {count}, "node_name": "{name}", "log_level": "warn",
          "bind_addr": "{address}", "client_addr": "{address}", "retry_join": [{others}], "retry_interval": "1s",
          "ports": {"dns": -1, "http": {port.client}, "server": {port.server}, "serf_lan": {port.lan}, "serf_wan": {port.wan}},
          "performance": {"raft_multiplier": 1}, "disable_update_check": true, "disable_host_node_id": true
        }

ready: {http: /v1/status/leader, port: client, contains: ":"}
leader: {http: /v1/status/leader, port: client, contains: '"{address}:{port.server}"'}
trouble: ["panic: "]

client: {command: [python3, client.py], env: {READS: "{option.reads}"}}
