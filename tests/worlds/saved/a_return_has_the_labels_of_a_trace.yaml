about: A fallback Alertmanager hears of an outage that is over, and must notice its return ten seconds later.
world:
  services:
  - {name: alder, address: 192.0.2.2, every: 10, within: 5, remind: 120}
  destinations:
  - {name: red-pagerduty, kind: pagerduty, fallback: spare, has_api_key: true}
  - {name: spare, kind: alertmanager, team: null, takes_tickets: false}
  events:
  - {at: 26.2, kind: error, subject: alder, seconds: 6}
  - {at: 30.3, kind: '503', subject: red-pagerduty, seconds: 501.8}
  - {at: 51.2, kind: error, subject: alder, seconds: 15}
  seconds: 81
  seed: 1484
  teams:
  - {name: red, hours: 'sun 00:00-01:30'}
  time_zone: America/New_York
  epoch: 1825567072.0
