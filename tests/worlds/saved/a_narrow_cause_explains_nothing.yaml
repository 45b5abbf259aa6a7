about: A needed service is down at one of three addresses. Its follower needs a page of its own.
world:
  services:
  - {name: oak, addresses: 3}
  - {name: elm, address: 192.0.2.2, needs: oak}
  destinations:
  - {name: chat}
  events:
  - {at: 10, kind: error, subject: oak, seconds: 120, spared_addresses: 2}
  - {at: 60, kind: error, subject: elm, seconds: 70}
  seconds: 100
