# PostgreSQL commits, and the service never hears of it. `bug: none` survives this.
name: double-charge
provider: simulated
targets: [{./target.yaml: {bug: blind-retry}}]
schedule:
  - {at: 500ms, for: 1s, fault: {lost-reply: {from: app, to: db, contains: COMMIT, share: 0.5}}}
concurrency: 8
rate: 40
warm_up: 500ms
time_limit: 2s
op_timeout: 5s
