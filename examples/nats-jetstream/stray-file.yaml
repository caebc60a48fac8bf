# At each start the server creates and removes a file in its store, to see whether it can write there. After a kill in
# between, the health check takes that file for an account and fails for good, although the server works.
name: nats-stray-file
provider: simulated
seed: 1
nodes: 1
rate: 50
warm_up: 500ms
time_limit: 5s
recovery_limit: 10s
targets: [./target.yaml]
workloads: [unique-ids]
schedule:
  - {at: 1s, for: 1s, fault: kill}
  - {at: 1500ms, for: 2s, fault: {failpoint-kill: {after: create _test_*, before: unlink _test_*, times: 1}}}
expect: {invalid: [not-recovered]}
