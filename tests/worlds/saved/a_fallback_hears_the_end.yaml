about: PagerDuty hangs during a page. The fallback gets the page and the all-clear, and the escalation is not held up.
world:
  services:
  - {name: oak, every: 10, within: 1}
  destinations:
  - {name: pager, kind: pagerduty, fallback: spare}
  - {name: spare, team: null, takes_tickets: false}
  - {name: manager, team: null, takes_tickets: false}
  events:
  - {at: 5, kind: stall, subject: pager, seconds: 70}
  - {at: 10, kind: error, subject: oak, seconds: 170}
  seconds: 220
  escalation: 60
