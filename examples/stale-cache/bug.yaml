# The reply to a COMMIT is lost, and the service does not invalidate its cache.
name: stale-cache-bug
provider: simulated
seed: 1
targets: [{./target.yaml: {bug: only-on-success}}]
schedule:
  - {at: 1s, fault: {lost-reply: {from: app, to: db, contains: COMMIT}}, for: 1500ms}
concurrency: 2
rate: 20
warm_up: 500ms
time_limit: 3s
recovery_limit: 3s
expect: {invalid: [the cache agrees with the database]}
