# A server that catches up from a snapshot saves the snapshot first and its epoch second. After a kill in between it never
# starts again: "The current epoch is older than the last zxid".
name: zookeeper-old-epoch
provider: simulated
seed: 1
nodes: 3
rate: 300
warm_up: 1s
time_limit: 12s
recovery_limit: 10s
# Followers that have missed more than 500 changes get a snapshot.
targets: [{./target.yaml: {tick: 200, log_factor: -1, preallocate: 64}}]
workloads: [set]
schedule:
  # The next leader begins a new epoch.
  - {at: 1s, for: 5s, fault: {kill: {targets: [leader]}}}
  - at: 5s
    for: 7s
    fault: {failpoint-kill: {targets: [all], before: truncate currentEpoch.tmp, times: 1}}
expect: {all_of: [unexpected-exit], invalid: [not-recovered]}
