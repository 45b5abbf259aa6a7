about: A silence ends while the service is still down. The page is added to PagerDuty's open alert, which wakes nobody if
  it was acknowledged there.
world:
  services:
  - {name: oak}
  destinations:
  - {name: pager, kind: pagerduty}
  events:
  - {at: 10, kind: error, subject: oak, seconds: 100}
  - {at: 25, kind: acknowledge_in_pager, subject: oak}
  - {at: 30, kind: silence, subject: oak, seconds: 30}
  seconds: 100
