# NATS with JetStream on every node: a stream of three replicas, or a single server without a cluster.
name: nats-jetstream
package: nats-server python3
options:
  binary: nats-server            # or the path of another version
  flush: ""                      # "sync_interval: always" flushes each message (from 2.10 on)
  padding: 0                     # spaces that the client adds to each message
requires: [python3]
version: ["{option.binary}", --version]
ports: {client: 4222, cluster: 6222, monitor: 8222}
lists:
  routes: {each: "nats://{address}:{port.cluster}", of: others, join: ","}
promises: sequential
supports: [set.add, set.read, ids.generate]

programs:
  - name: nats
    command: |
      [ {count} = 1 ] || set -- --cluster_name squall --cluster nats://{address}:{port.cluster} --routes "{routes}"
      exec "{option.binary}" -c nats.conf "$@"
    files:
      nats.conf: |
        server_name: {name}
        listen: "{address}:{port.client}"
        http: "{address}:{port.monitor}"
        jetstream: { store_dir: "{data}/jetstream", max_mem: 64MB, max_file: 1GB, {option.flush} }

ready: {http: "/healthz", port: monitor, contains: ok}
trouble: ["panic: ", "fatal error: "]

client: {command: [python3, client.py], env: {PADDING: "{option.padding}"}}

vary:
  nodes: [3, 3, 3, 3, 1, 1, 5]
  options: {padding: [0, 0, 2000]}         # larger messages fill the store's files sooner
  leave_out: {"flush=": [power-loss]}      # by default files are flushed only every two minutes
