about: Two teams have one key in PagerDuty. One team's acknowledgement does not stop the other's escalation.
world:
  services:
  - {name: oak}
  - {name: elm, team: blue}
  destinations:
  - {name: chat}
  - {name: pager, kind: pagerduty, has_api_key: true}
  - {name: manager, team: null}
  - {name: blue-pager, kind: pagerduty, team: blue, has_api_key: true}
  events:
  - {at: 10, kind: error, subject: oak, seconds: 150}
  - {at: 10, kind: error, subject: elm, seconds: 150}
  - {at: 30, kind: acknowledge_in_pager, subject: oak}
  escalation: 50
  seconds: 130
