name: power-loss
seed: 1
rate: 20
concurrency: 2
warm_up: 100ms
time_limit: 1s
targets: [./target.yaml]
workloads: [unique-ids]
schedule: [{at: 100ms, fault: {power-loss: {targets: [all]}}, for: 100ms}]
