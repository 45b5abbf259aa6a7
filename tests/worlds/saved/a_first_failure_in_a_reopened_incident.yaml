about: A service joins the incident of a flapping one that it needs. It is not said to be down again.
world:
  services:
  - {name: alder, remind: 120}
  - {name: aspen, address: 192.0.2.2, every: 60, within: 30, page_after: null, remind: 60, needs: alder}
  destinations:
  - {name: all-pagerduty, kind: pagerduty, team: all, takes_tickets: false, has_api_key: true}
  - {name: manager, team: null, takes_tickets: false}
  events:
  - {at: 49.8, kind: error, subject: alder, seconds: 17}
  - {at: 81.2, kind: error, subject: alder, seconds: 168.9}
  - {at: 103.2, kind: hang, subject: aspen, seconds: 498.4}
  seconds: 314
  escalation: 90
  seed: 98384
  time_zone: Europe/Berlin
  epoch: 1806195512.0
