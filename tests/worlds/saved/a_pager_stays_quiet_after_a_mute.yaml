about: A service still fails after a mute. Its page must wake somebody, although the pager has the first one open.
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
