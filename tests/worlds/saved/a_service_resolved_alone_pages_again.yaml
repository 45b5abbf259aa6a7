about: One of two services is resolved by hand while it is down. It pages again, although the other's page is open.
trial: shared
world:
  services:
  - {name: alder, every: 10}
  - {name: ash, every: 10}
  destinations:
  - {name: red-slack, kind: slack}
  - {name: red-pagerduty, kind: pagerduty}
  events:
  - {at: 28, kind: error, subject: alder, seconds: 135}
  - {at: 28, kind: error, subject: ash, seconds: 135}
  - {at: 74, kind: resolve_own, subject: alder}
  seconds: 220
  seed: 10
