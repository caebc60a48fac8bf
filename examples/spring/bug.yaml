# The reply to a debit is lost, and no transaction takes the debit back.
name: spring-bug
provider: simulated
seed: 1
targets: [{./target.yaml: {bug: self-call}}]
schedule:
  - {at: 1s, for: 2s, fault: {lost-reply: {from: app, to: db, share: 0.3}}}
concurrency: 4
rate: 30
warm_up: 2s
time_limit: 8s
op_timeout: 5s
ready_limit: 90s
expect: {invalid: [the books balance]}
