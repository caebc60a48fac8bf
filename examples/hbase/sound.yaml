# The same power failure, where the write-ahead log is flushed to disk before a put is acknowledged.
name: hbase-sound
seed: 7
concurrency: 4
warm_up: 30s
time_limit: 16s
op_timeout: 10s
ready_limit: 180s
recovery_limit: 180s
rate: 20
targets: [./target.yaml]
workloads: [{set: {life_min: 60s, life_max: 90s}}]
schedule:
  - {at: 3s, fault: {power-loss: {targets: [all]}}, for: 12s}       # longer than op_timeout, so that operations begin in it
