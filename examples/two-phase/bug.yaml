# The coordinator dies between its two commits, and has not logged its decision.
name: two-phase-bug
provider: simulated
seed: 1
targets: [{./target.yaml: {bug: no-log}}]
schedule:
  - {after: {log: committed in east}, fault: kill, on: coordinator, for: 200ms, times: 3}
concurrency: 2
rate: 20
warm_up: 500ms
time_limit: 4s
expect: {invalid: [money is conserved]}
