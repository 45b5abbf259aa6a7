about: Two outages end while their pages are stuck. Each fallback still hears that one has happened.
world:
  services:
  - {name: oak, within: 1}
  - {name: pine, team: blue, address: 192.0.2.2, within: 1}
  destinations:
  - {name: chat, fallback: spare}
  - {name: pager, kind: pagerduty, team: blue, fallback: spare-pager}
  - {name: spare, team: null, takes_tickets: false}
  - {name: spare-pager, kind: pagerduty, team: null, takes_tickets: false}
  events:
  - {at: 5, kind: '503', subject: chat, seconds: 150}
  - {at: 5, kind: '503', subject: pager, seconds: 150}
  - {at: 10, kind: error, subject: oak, seconds: 8}
  - {at: 60, kind: error, subject: pine, seconds: 15}
  seconds: 230
