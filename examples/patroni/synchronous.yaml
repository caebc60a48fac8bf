# The same where a commit waits for a standby: nothing is lost.
name: patroni-synchronous
seed: 7
warm_up: 2s
time_limit: 45s
op_timeout: 5s
ready_limit: 120s
rate: 60
targets: [{./target.yaml: {synchronous: "true"}}]
workloads: [{set: {life_min: 60s, life_max: 90s}}]
schedule:
  - {at: 2s, fault: {partition: {shapes: [isolate-leader]}}, for: 32s}
