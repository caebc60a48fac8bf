# The same partition where the broker misses its backup before it misses ZooKeeper: what it confirms in between is lost.
# A session of 18 s is the default.
name: artemis-short-ttl
seed: 7
warm_up: 3s
time_limit: 34s
op_timeout: 5s
ready_limit: 180s
recovery_limit: 60s
rate: 60
targets: [{./target.yaml: {session: "18000", ttl: "2000"}}]
workloads: [{set: {life_min: 60s, life_max: 90s}}]
schedule:
  - {at: 2s, fault: {partition: {shapes: [isolate-leader]}}, for: 25s}
expect: {all_of: [lost], invalid: [stale]}
