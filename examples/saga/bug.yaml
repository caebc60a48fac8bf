# The coordinator repeats a credit after a crash, with a new idempotency key.
name: saga-bug
provider: simulated
seed: 1
targets: [{./target.yaml: {bug: fresh-key}}]
schedule:
  - {at: 0s, fault: {lost-reply: {from: coordinator, to: west, contains: COMMIT}}, for: 1500ms}
  - {after: {log: credited in west}, fault: kill, on: coordinator, for: 200ms, times: 3}
concurrency: 2
rate: 10
warm_up: 500ms
time_limit: 5s
recovery_limit: 20s
expect: {invalid: [money moves once or not at all]}
