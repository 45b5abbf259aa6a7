about: A destination refuses a page for more than a minute, so the others hear of that.
world:
  services:
  - {name: alder}
  - {name: beech, team: blue, address: 192.0.2.2}
  destinations:
  - {name: red-webhook}
  - {name: red-pagerduty, kind: pagerduty}
  - {name: blue-slack, kind: slack, team: blue}
  events:
  - {at: 15, kind: '503', subject: red-pagerduty, seconds: 130}
  - {at: 20, kind: error, subject: alder, seconds: 150}
  seconds: 250
