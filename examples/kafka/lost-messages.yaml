# The same faults where the leader alone acknowledges: what it took while it was cut off is lost.
name: kafka
seed: 7
nodes: 3
warm_up: 3s
time_limit: 20s
op_timeout: 4s
ready_limit: 180s
recovery_limit: 120s
rate: 100
targets: [{./target.yaml: {acks: 1}}]
workloads: [{set: {life_min: 30s, life_max: 60s}}]
schedule:
  - {at: 2s, fault: {partition: {shapes: [isolate-one]}}, for: 12s}
expect: {invalid: [lost]}
