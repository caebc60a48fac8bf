# etcd 3.4 times leases by the wall clock in part: set back by 20 s, every lease of 4 s is still there after 15 s.
# `.ci/etcd 3.4.23` gets a version with this bug; put its folder first on the PATH.
name: etcd-lease
seed: 2
nodes: 3
rate: 100
warm_up: 3s
time_limit: 24s
targets: [etcd]
workloads: [{lease: {time_to_live: 4s, grace: 10s}}]
schedule:
  - {at: 1s, fault: {clock: {kinds: [jump], targets: [all]}}, for: 22s, plan: {offset_seconds: -20}}
expect: {invalid: [outlived]}
