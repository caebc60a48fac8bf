# In etcd before 3.4.25 and 3.5.8, a watch goes back in time when its member catches up from a snapshot (etcd issue 15271).
# `.ci/etcd 3.4.23` gets a version with this bug; put its folder first on the PATH.
#     squall run examples/campaigns/etcd-watch-after-snapshot.yaml
name: etcd-watch-after-snapshot
seed: 4
nodes: 3
concurrency: 12n
rate: 1500
warm_up: 1s
time_limit: 40s
targets: [{etcd: {snapshot_count: 200}}]
# Watchers must stay connected throughout the partition.
workloads: [{watch: {stay: 1000}}]
# The leader sends a snapshot only to a member that is more than 5,000 entries behind.
schedule: [{at: 1s, fault: {partition: {shapes: [isolate-one]}}, for: 28s}]
expect: {invalid: [before-its-start]}
