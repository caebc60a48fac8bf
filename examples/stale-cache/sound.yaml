# The same faults as bug.yaml; the service invalidates after an error too.
name: stale-cache-sound
provider: simulated
seed: 1
targets: [./target.yaml]
schedule:
  - {at: 1s, fault: {lost-reply: {from: app, to: db, contains: COMMIT}}, for: 1500ms}
concurrency: 2
rate: 20
warm_up: 500ms
time_limit: 3s
recovery_limit: 3s
