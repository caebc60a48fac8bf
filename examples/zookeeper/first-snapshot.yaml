# All servers lose power soon after their first start, and never regain a quorum: the first snapshot was not flushed.
name: zookeeper-first-snapshot
seed: 7
nodes: 3
warm_up: 2s
time_limit: 15s
ready_limit: 60s
rate: 100
targets: [./target.yaml]
workloads: [{register: {consistency: linearizable, cas: 0}}]
schedule:
  - {at: 3s, fault: {power-loss: {targets: [all]}}, for: 500ms}
expect: {all_of: [unexpected-exit], invalid: [not-recovered]}
