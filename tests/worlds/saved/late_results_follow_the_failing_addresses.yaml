about: Results that arrive late charge the addresses that were down at each moment, and not all that ever were.
world:
  services:
  - {name: alder, every: 10, page_after: 20, remind: 30, addresses: 3}
  destinations:
  - {name: red-pagerduty, kind: pagerduty, has_api_key: true}
  - {name: red-leads, team: red-leads}
  events:
  - {at: 22.1, kind: error, subject: alder, seconds: 107}
  - {at: 41.4, kind: kill, subject: centre, seconds: 5}
  - {at: 129.1, kind: error, subject: alder, seconds: 83, spared_addresses: 2}
  seconds: 267
  locations: 2
  seed: 99283
  teams:
  - name: red
    escalate:
    - [15, red-leads]
    hours: sun 03:00-09:00
  - {name: red-leads, hours: 'sun 03:00-09:00'}
  time_zone: Europe/Berlin
  epoch: 1806195427.0
