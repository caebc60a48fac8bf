# With `appendfsync everysec`, a power failure takes acknowledged elements. With `always` it does not.
name: redis
provider: simulated
seed: 1
nodes: 1
rate: 100
warm_up: 1s
time_limit: 5s
targets: [{./target.yaml: {fsync: everysec}}]
workloads: [set]
schedule: [{at: 2500ms, fault: power-loss, for: 500ms}]
expect: {invalid: [lost]}
