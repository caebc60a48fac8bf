# The same kill, where each tuple is anchored to the one that it came from.
name: storm-sound
provider: simulated
seed: 1
targets: [./target.yaml]
schedule:
  - {at: 3s, fault: kill, on: supervisor2, for: 2s}
concurrency: 2
rate: 20
time_limit: 8s
ready_limit: 240s
recovery_limit: 180s
