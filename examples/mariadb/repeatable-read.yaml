# What MariaDB's default level lets through, if it is held to snapshot isolation.
name: mariadb-repeatable-read
seed: 7
nodes: 1
concurrency: 8
warm_up: 1s
time_limit: 8s
ready_limit: 60s
rate: 300
targets: [{./target.yaml: {isolation: repeatable read}}]
workloads: [{predicates: {consistency: snapshot-isolation}}]
faults: [none]
expect: {invalid: [G-single, G-single-predicate, G-nonadjacent, G-nonadjacent-predicate, phantom, PMP, internal]}
