about: fivenines is stopped for a part of an outage. The cost leaves that time out, as uptime does.
world:
  services:
  - {name: oak}
  destinations:
  - {name: chat}
  events:
  - {at: 10, kind: error, subject: oak, seconds: 120}
  - {at: 30, kind: restart, subject: centre, seconds: 70}
  seconds: 170
