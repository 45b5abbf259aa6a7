about: An acknowledgement in PagerDuty is read after the outage has got worse, and does not cover that.
world:
  services:
  - {name: oak, has_extra_check: true}
  destinations:
  - {name: chat}
  - {name: pager, kind: pagerduty, has_api_key: true}
  events:
  - {at: 10, kind: error, subject: oak, seconds: 23, spares_extra_check: true}
  - {at: 25, kind: acknowledge_in_pager, subject: oak}
  - {at: 33, kind: error, subject: oak, seconds: 200}
  seconds: 180
