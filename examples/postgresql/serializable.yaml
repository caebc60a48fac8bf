# One node, the strictest level: nothing gets through, not even in the order of real time.
name: postgresql-serializable
seed: 7
nodes: 1
concurrency: 8
warm_up: 1s
time_limit: 8s
rate: 300
targets: [./target.yaml]
workloads: [{append: {keys: 3, life_min: 500ms, life_max: 1s}}, predicates, ordered-map]
faults: [none, {kill: {targets: [one]}}]
timing: {on: 1s, off: 3s}
