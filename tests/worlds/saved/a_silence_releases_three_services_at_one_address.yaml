about: Three services at one address fail in a silence, and outlast it. They are one page.
world:
  services:
  - {name: oak}
  - {name: elm, every: 10}
  - {name: fir, every: 20}
  destinations:
  - {name: chat}
  - {name: pager, kind: pagerduty}
  events:
  - {at: 5, kind: silence, subject: oak, seconds: 60, covers_team: true}
  - {at: 10, kind: error, subject: oak, seconds: 120}
  - {at: 10, kind: error, subject: elm, seconds: 120}
  - {at: 10, kind: error, subject: fir, seconds: 120}
  seconds: 120
