# The service is killed three times. Most of the run's cost is that of the JVM's starts.
name: spring-restarts
provider: simulated
seed: 1
targets: [./target.yaml]
schedule:
  - {at: 1s, every: 2500ms, for: 100ms, fault: kill, on: app}
concurrency: 4
rate: 30
warm_up: 2s
time_limit: 8s
op_timeout: 5s
ready_limit: 90s
