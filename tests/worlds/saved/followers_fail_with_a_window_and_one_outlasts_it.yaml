about: A window covers those that need its service, also through another, until that service works again.
world:
  services:
  - {name: oak, every: 10, within: 1}
  - {name: elm, address: 192.0.2.2, every: 10, within: 1, needs: oak}
  - {name: fir, address: 192.0.2.3, every: 10, within: 1, needs: elm}
  destinations:
  - {name: chat}
  - {name: pager, kind: pagerduty}
  events:
  - {at: 5, kind: maintenance, subject: oak, seconds: 250, is_excluded: true}
  - {at: 15, kind: error, subject: oak, seconds: 60}
  - {at: 16, kind: error, subject: elm, seconds: 58}
  - {at: 17, kind: error, subject: fir, seconds: 140}
  seconds: 190
