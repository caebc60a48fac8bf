# The holder is paused until its lock has expired, and then overwrites newer values.
name: redis-lock-bug
provider: simulated
seed: 1
targets: [{./target.yaml: {bug: no-fencing}}]
schedule:
  - {after: {log: has read the counter}, fault: pause, on: writer, for: 1s, times: 3}
concurrency: 2
rate: 10
warm_up: 500ms
time_limit: 5s
op_timeout: 5s
expect: {invalid: [nonlinearizable]}
