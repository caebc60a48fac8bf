# The same faults as bug.yaml; the database refuses the write of the old holder.
name: redis-lock-sound
provider: simulated
seed: 1
targets: [./target.yaml]
schedule:
  - {after: {log: has read the counter}, fault: pause, on: writer, for: 1s, times: 3}
concurrency: 2
rate: 10
warm_up: 500ms
time_limit: 5s
op_timeout: 5s
