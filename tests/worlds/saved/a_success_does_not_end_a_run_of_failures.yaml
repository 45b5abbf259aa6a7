about: The planted fault of this name breaks the rule needless_blip here.
world:
  services:
  - {name: alder, address: 192.0.2.2, page_after: 10}
  - {name: aspen, team: green, address: 192.0.2.2, every: 90, page_after: null, retries: 2}
  destinations:
  - {name: green-alertmanager, kind: alertmanager, team: green}
  - {name: red-pagerduty, kind: pagerduty, fallback: green-alertmanager}
  events:
  - {at: 7.1, kind: hang, subject: aspen, seconds: 129}
  - {at: 15.7, kind: error, subject: alder, seconds: 6.0}
  - {at: 31.7, kind: hang, subject: alder, seconds: 5.8}
  seconds: 45
  seed: 55
