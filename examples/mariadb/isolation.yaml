# Prints which anomalies each isolation level prevents.
name: mariadb-isolation
seed: 7
provider: simulated
nodes: 1
concurrency: 4
warm_up: 0s
time_limit: 12s
ready_limit: 60s
targets:
  - ./target.yaml: {isolation: read uncommitted}
  - ./target.yaml: {isolation: read committed}
  - ./target.yaml: {isolation: repeatable read}
  - ./target.yaml: {isolation: repeatable read, snapshot: "ON"}
  - ./target.yaml: {isolation: serializable}
workloads: [isolation]
faults: [none]
