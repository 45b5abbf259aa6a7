about: A needed service has been down for six minutes. Its follower needs a page of its own.
world:
  services:
  - {name: oak}
  - {name: elm, address: 192.0.2.2, needs: oak}
  destinations:
  - {name: chat}
  events:
  - {at: 10, kind: error, subject: oak, seconds: 420}
  - {at: 370, kind: error, subject: elm, seconds: 60}
  seconds: 410
