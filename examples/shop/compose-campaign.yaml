# BUG=blind-retry squall hunt compose-campaign.yaml
name: shop
targets: [./compose.yaml]
faults: [[lost-reply, kill, partition]]
timing: {on: 1s, off: 1500ms, min: 300ms, max: 3s}
concurrency: 8
rate: 40
warm_up: 1s
time_limit: 12s
op_timeout: 5s
