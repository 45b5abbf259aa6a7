about: Somebody acknowledges in PagerDuty just before the escalation, and its API is slow.
world:
  services:
  - {name: oak}
  destinations:
  - {name: chat}
  - {name: pager, kind: pagerduty, has_api_key: true}
  - {name: manager, team: null}
  events:
  - {at: 10, kind: error, subject: oak, seconds: 150}
  - {at: 20, kind: api_slow, subject: pager, seconds: 100}
  - {at: 54, kind: acknowledge_in_pager, subject: oak}
  escalation: 50
  seconds: 130
