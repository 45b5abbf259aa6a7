about: A check that writes gets one last good response. That response is no failure from which retries could lead to a page.
world:
  services:
  - {name: aspen, address: 192.0.2.2, every: 60, within: 10, writes: true}
  destinations:
  - {name: red-pagerduty, kind: pagerduty, takes_tickets: false}
  events:
  - {at: 42.0, kind: last_gasp, subject: aspen, seconds: 105.2}
  seconds: 123.0
  seed: 7543
