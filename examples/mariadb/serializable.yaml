# The strictest level: nothing gets through, with and without kills.
name: mariadb-serializable
seed: 7
nodes: 1
concurrency: 8
warm_up: 1s
time_limit: 8s
ready_limit: 60s
rate: 300
targets: [./target.yaml]
workloads: [predicates]
faults: [none, {kill: {targets: [one]}}]
timing: {on: 1s, off: 3s}
