about: PagerDuty's API does not answer, so the escalation goes out.
world:
  services:
  - {name: oak}
  destinations:
  - {name: chat}
  - {name: pager, kind: pagerduty, has_api_key: true}
  - {name: manager, team: null}
  events:
  - {at: 10, kind: error, subject: oak, seconds: 150}
  - {at: 20, kind: api_hang, subject: pager, seconds: 200}
  - {at: 54, kind: acknowledge_in_pager, subject: oak}
  escalation: 50
  seconds: 130
