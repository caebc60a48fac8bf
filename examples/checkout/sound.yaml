# One fault for each bug of README.md. The service without bugs survives them all.
name: checkout-sound
provider: simulated
seed: 1
targets: [./target.yaml]
schedule:
  - {at: 0s, for: 1s, fault: {request-error: {to: payments, error: 429, first: 2}}}
  - {at: 1s, for: 1s, fault: {request-error: {to: payments, route: /charges/*, when: after, first: 1}}}
  - {at: 2s, for: 1s, fault: {request-error: {to: db, command: INSERT statistics, first: 2}}}
  - {at: 3s, for: 1s, fault: {half-open: {between: [app, db]}}}
  - {at: 6s, for: 500ms, fault: {new-address: {on: payments}}}
concurrency: 4
rate: 10
warm_up: 500ms
time_limit: 9s
recovery_limit: 20s
