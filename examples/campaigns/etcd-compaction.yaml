# Watchers of etcd before 3.4.34 and 3.5.16 are not told that a key was deleted, where its last revision is the one up to which
# old revisions are compacted away (etcd issue 18089).
# `.ci/etcd 3.4.23` gets a version with this bug; put its folder first on the PATH.
#     squall run examples/campaigns/etcd-compaction.yaml
name: etcd-compaction
seed: 5
nodes: 3
rate: 300
warm_up: 1s
time_limit: 20s
targets: [etcd]
workloads: [watch]
faults: {maintenance: {kinds: [compact], every: 300ms}}
timing: {on: 2s, off: 1s, min: 1s, max: 3s}
# Where the deletion that is missed was one of several changes of a transaction, the rest of it comes alone.
expect: {invalid: [missed, torn]}
