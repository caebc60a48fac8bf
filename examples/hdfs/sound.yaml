# The same power failure, where DataNodes flush each block when it is closed.
name: hdfs-sound
seed: 7
concurrency: 6
warm_up: 30s
time_limit: 12s
op_timeout: 15s
ready_limit: 180s
recovery_limit: 120s
rate: 10
targets: [./target.yaml]
workloads: [{set: {reads: 0.3}}]
schedule:
  - {at: 9s, fault: {power-loss: {targets: [all]}}, for: 2s}
