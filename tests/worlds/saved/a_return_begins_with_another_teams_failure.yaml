about: A service returns while another team's service fails for the first time. It is put into that incident, and pages at
  once although the flapping rule applies to it.
world:
  services:
  - {name: alder, every: 10, page_after: 20}
  - {name: aspen, team: blue, every: 30, within: 5, page_after: 10}
  destinations:
  - {name: blue-slack, kind: slack, team: blue}
  - {name: red-pagerduty, kind: pagerduty}
  events:
  - {at: 10.1, kind: hang, subject: aspen, seconds: 55.0}
  - {at: 85.0, kind: hang, subject: alder, seconds: 12.5}
  - {at: 106.3, kind: error, subject: aspen, seconds: 75.0}
  - {at: 112.5, kind: error, subject: alder, seconds: 14.7}
  seconds: 148.0
  seed: 7345
  teams:
  - {name: blue, hours: 'mon 09:00-09:01'}
  - {name: red, hours: 'mon-fri 09:00-18:00'}
  time_zone: Europe/Berlin
  epoch: 1806303542.0
