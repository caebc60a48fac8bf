# Prints which anomalies each isolation level prevents.
name: postgresql-isolation
seed: 7
provider: simulated
nodes: 1
concurrency: 4
warm_up: 0s
time_limit: 12s
targets:
  - ./target.yaml: {isolation: read committed}
  - ./target.yaml: {isolation: repeatable read}
  - ./target.yaml: {isolation: serializable}
workloads: [isolation]
faults: [none]
