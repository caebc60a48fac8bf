# The same partition where ZooKeeper decides which broker is active: nothing is lost.
name: artemis-sound
seed: 7
warm_up: 3s
time_limit: 34s
op_timeout: 5s
ready_limit: 180s
recovery_limit: 60s
rate: 60
targets: [./target.yaml]
workloads: [{set: {life_min: 60s, life_max: 90s}}]
schedule:
  - {at: 2s, fault: {partition: {shapes: [isolate-leader]}}, for: 25s}
