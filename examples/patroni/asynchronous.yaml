# The primary is cut off with its clients: until it notices, it commits what its successor never sees.
name: patroni-asynchronous
seed: 7
warm_up: 2s
time_limit: 45s
op_timeout: 5s
ready_limit: 120s
rate: 60
targets: [./target.yaml]
workloads: [{set: {life_min: 60s, life_max: 90s}}]
schedule:
  - {at: 2s, fault: {partition: {shapes: [isolate-leader]}}, for: 32s}
expect: {invalid: [lost]}
