# The payment API has charged, a proxy says 502, and the service tries again with another key.
name: checkout-bug
provider: simulated
seed: 1
targets: [{./target.yaml: {bug: new-key}}]
schedule:
  - {at: 0s, for: 2s, fault: {request-error: {to: payments, route: /charges/*, when: after, first: 1}}}
concurrency: 4
rate: 10
warm_up: 500ms
time_limit: 3s
expect: {invalid: [no order is charged twice]}
