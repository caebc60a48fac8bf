# Patroni before 3.0.3, as in Debian 12: a primary that wakes up takes the lock from its successor, whose commits are lost.
name: patroni-stolen-lock
seed: 7
warm_up: 2s
time_limit: 135s
op_timeout: 5s
ready_limit: 120s
rate: 60
targets: [{./target.yaml: {synchronous: "true", patroni: "{dir}/venv-3.0.2/bin/patroni"}}]
workloads: [{set: {life_min: 150s, life_max: 180s}}]
schedule:
  - {at: 2s, every: 45s, fault: {pause: {on: patroni, targets: [leader]}}, for: 32s}
expect: {all_of: [lost], invalid: [stale]}
