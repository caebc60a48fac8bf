# The clocks go back, and the services count through the same seconds again.
name: clock-ids-bug
provider: simulated
seed: 1
targets: [{./target.yaml: {bug: trusts-clock}}]
workloads: [unique-ids]
schedule:
  - {at: 2s, fault: clock, on: app, for: 2500ms, plan: {kind: jump, offset_seconds: -2}}
  - {at: 3s, fault: kill, on: app1, for: 200ms}
concurrency: 2
rate: 20
warm_up: 1s
time_limit: 5s
expect: {invalid: [duplicated]}
