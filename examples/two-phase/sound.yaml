# The same faults as bug.yaml; recovery finds the decision in the log.
name: two-phase-sound
provider: simulated
seed: 1
targets: [./target.yaml]
schedule:
  - {after: {log: committed in east}, fault: kill, on: coordinator, for: 200ms, times: 3}
concurrency: 2
rate: 20
warm_up: 500ms
time_limit: 4s
