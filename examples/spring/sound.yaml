# The same fault as bug.yaml, without its bug.
name: spring-sound
provider: simulated
seed: 1
targets: [./target.yaml]
schedule:
  - {at: 1s, for: 2s, fault: {lost-reply: {from: app, to: db, share: 0.3}}}
concurrency: 4
rate: 30
warm_up: 2s
time_limit: 8s
op_timeout: 5s
ready_limit: 90s
