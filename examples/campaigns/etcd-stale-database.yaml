# A member of etcd 3.7 can lose for good what a snapshot has brought it, if the power fails just after it has caught up. It
# renames the snapshot over its database without flushing the folder, and then writes the new index of applied entries into
# the old database as it closes that. If the rename is lost, the member starts from the old data with the new index.
# `.ci/etcd 3.7.4` gets a version with this bug; put its folder first on the PATH.
#     squall run examples/campaigns/etcd-stale-database.yaml
name: etcd-stale-database
provider: simulated
seed: 1
nodes: 3
concurrency: 2n
rate: 50
warm_up: 1s
time_limit: 40s
# With the defaults, a member gets a snapshot only if it is thousands of entries behind.
targets: [{etcd: {snapshot_count: 50, settings: {snapshot-catchup-entries: "10"}}}]
workloads: [register]
schedule:
  - {at: 1s, every: 8s, for: 4s, fault: {kill: {targets: [one]}}}
  - {at: 5300ms, every: 8s, for: 100ms, fault: {power-loss: {targets: [all]}}}
expect: {invalid: [nonlinearizable]}
