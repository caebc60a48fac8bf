# The same where bookies flush first, which is the default: nothing is lost. During the warm-up the operating system
# saves what bookies wrote at their first start: see first-start.yaml.
name: pulsar-sound
seed: 7
warm_up: 28s
time_limit: 18s
op_timeout: 10s
ready_limit: 180s
recovery_limit: 90s
rate: 40
targets: [./target.yaml]
workloads: [{set: {life_min: 60s, life_max: 90s}}]
schedule:
  - {at: 4s, fault: {power-loss: {targets: [all]}}, for: 12s}
