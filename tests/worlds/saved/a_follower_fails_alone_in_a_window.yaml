about: The service under maintenance works, so the window does not cover the one that needs it, and excludes none of its downtime.
world:
  services:
  - {name: oak, every: 10, within: 1}
  - {name: elm, address: 192.0.2.2, every: 10, within: 1, needs: oak}
  destinations:
  - {name: chat}
  - {name: pager, kind: pagerduty}
  events:
  - {at: 5, kind: maintenance, subject: oak, seconds: 200, is_excluded: true}
  - {at: 20, kind: error, subject: elm, seconds: 80}
  seconds: 135
