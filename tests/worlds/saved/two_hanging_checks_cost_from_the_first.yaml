about: Two checks begin to hang seconds apart. The cost counts from the first.
world:
  services:
  - {name: alder, team: green, address: 192.0.2.2, every: 10, within: 5, page_after: 20, remind: 60, has_extra_check: true}
  destinations:
  - {name: green-pagerduty, kind: pagerduty, team: green, has_api_key: true}
  - {name: green-leads, kind: slack, team: green-leads}
  events:
  - {at: 27.6, kind: hang, subject: alder, seconds: 63.5}
  seconds: 131
  seed: 172
  teams:
  - name: green
    escalate:
    - [40, green-leads]
  - {name: green-leads, hours: 'tue-sun 08:00-18:00'}
  time_zone: Asia/Kathmandu
  epoch: 1795403609.0
