# A worker dies while tuples without an anchor are sent to it. Storm does not track them, so it replays nothing for them.
name: storm-unanchored
provider: simulated
seed: 1
targets: [{./target.yaml: {anchored: false}}]
schedule:
  - {at: 3s, fault: kill, on: supervisor2, for: 2s}
concurrency: 2
rate: 20
time_limit: 8s
ready_limit: 240s
recovery_limit: 180s
expect: {invalid: [no tuple is lost]}
