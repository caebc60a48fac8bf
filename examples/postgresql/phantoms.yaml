# One node at read committed: a transaction selects the same rows twice, and the second time finds a new one.
name: postgresql-phantoms
seed: 7
nodes: 1
concurrency: 8
warm_up: 1s
time_limit: 8s
rate: 300
targets: [{./target.yaml: {isolation: read committed}}]
workloads: [{predicates: {consistency: snapshot-isolation}}]
faults: [none]
expect: {all_of: [phantom], invalid: [PMP, G-single, G-single-predicate, G-nonadjacent, G-nonadjacent-predicate]}
