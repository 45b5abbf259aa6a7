about: A reminder waits for PagerDuty's API, which hangs. A new page in that time does not prolong the wait.
world:
  services:
  - {name: alder, every: 10, within: 5, page_after: 20, remind: 60, has_extra_check: true}
  destinations:
  - {name: red-pagerduty, kind: pagerduty, has_api_key: true}
  - {name: manager, team: null, takes_tickets: false}
  events:
  - {at: 22.1, kind: error, subject: alder, seconds: 103, spares_extra_check: true}
  - {at: 75.5, kind: api_hang, subject: red-pagerduty, seconds: 150}
  - {at: 125.1, kind: error, subject: alder, seconds: 240}
  seconds: 190
  escalation: 50
  seed: 95323
  teams:
  - {name: red, hours: 'tue-sun 08:00-18:00'}
  time_zone: Europe/Berlin
  epoch: 1806303493.0
