# The same faults as bug.yaml; a repeated step has the same key, and changes nothing.
name: saga-sound
provider: simulated
seed: 1
targets: [./target.yaml]
schedule:
  - {at: 0s, fault: {lost-reply: {from: coordinator, to: west, contains: COMMIT}}, for: 1500ms}
  - {after: {log: credited in west}, fault: kill, on: coordinator, for: 200ms, times: 3}
concurrency: 2
rate: 10
warm_up: 500ms
time_limit: 5s
recovery_limit: 20s
