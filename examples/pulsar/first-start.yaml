# All nodes lose power soon after their first start, and bookies never start again: their cookie was not flushed.
name: pulsar-first-start
provider: simulated
seed: 7
warm_up: 2s
time_limit: 9s
op_timeout: 10s
ready_limit: 180s
recovery_limit: 90s
rate: 40
targets: [./target.yaml]
workloads: [{set: {life_min: 60s, life_max: 90s}}]
schedule:
  - {at: 1s, fault: {power-loss: {targets: [all]}}, for: 1s}
expect: {all_of: [unexpected-exit], invalid: [not-recovered]}
