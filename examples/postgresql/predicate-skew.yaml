# One node at repeatable read: two transactions each insert a row that the other's predicate would have selected.
name: postgresql-predicate-skew
seed: 7
nodes: 1
concurrency: 8
warm_up: 1s
time_limit: 8s
rate: 300
targets: [{./target.yaml: {isolation: repeatable read}}]
workloads: [{predicates: {consistency: serializable}}]
faults: [none]
expect: {all_of: [G2], invalid: [G2-item]}
