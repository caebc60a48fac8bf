# A leader that was paused wakes, still believes to keep the leases, and ends those that its
# successor has renewed meanwhile (etcd issue 15247). Their holders are told less than their time to live after a renewal.
# 3.4.31 and 3.5.13 added a check of the leadership, but 3.7.4 still does this: the check is skipped after a recent tick.
name: etcd-lease-revoked
seed: 1
nodes: 3
concurrency: 10n
rate: 400
warm_up: 2s
time_limit: 3min
stop_on_anomaly: true
targets: [etcd]
workloads: [{lock: {keys: 20, fenced: true, ttl: 2s, hold_min: 3s, hold_max: 20s, sleepers: 0}}]
schedule: [{at: 1s, every: 5s, fault: {pause: {targets: [leader]}}, for: 3s}]
expect: {invalid: [lease-cut-short]}
