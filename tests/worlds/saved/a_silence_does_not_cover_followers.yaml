about: A silence neither mutes a service that needs its own, nor takes anything out of the downtime. Nor does a plain window
  exclude anything.
world:
  services:
  - {name: oak, every: 10, within: 1}
  - {name: elm, address: 192.0.2.2, every: 10, within: 1, needs: oak}
  - {name: fir, address: 192.0.2.3, every: 10, within: 1}
  destinations:
  - {name: chat}
  - {name: pager, kind: pagerduty}
  events:
  - {at: 5, kind: maintenance, subject: fir, seconds: 200}
  - {at: 5, kind: silence, subject: oak, seconds: 200}
  - {at: 15, kind: error, subject: oak, seconds: 70}
  - {at: 16, kind: error, subject: elm, seconds: 70}
  - {at: 20, kind: error, subject: fir, seconds: 50}
  seconds: 120
