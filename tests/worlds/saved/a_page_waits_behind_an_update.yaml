about: A destination goes away after a page. The next page of that incident, and one of another, wait behind a reminder, and
  go to the fallback.
world:
  services:
  - {name: oak, every: 10, within: 1, remind: 30}
  - {name: elm, address: 192.0.2.2, every: 10, within: 1}
  destinations:
  - {name: chat, fallback: spare}
  - {name: spare, team: null, takes_tickets: false}
  events:
  - {at: 10, kind: error, subject: oak, seconds: 190}
  - {at: 35, kind: '503', subject: chat, seconds: 140}
  - {at: 60, kind: silence, subject: oak, seconds: 20}
  - {at: 100, kind: error, subject: elm, seconds: 100}
  seconds: 280
