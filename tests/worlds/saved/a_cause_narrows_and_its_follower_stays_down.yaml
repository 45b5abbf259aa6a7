about: A needed service comes back at two of three addresses. Its follower stays down, and pages.
world:
  services:
  - {name: oak, addresses: 3}
  - {name: elm, address: 192.0.2.2, needs: oak}
  destinations:
  - {name: chat}
  events:
  - {at: 10, kind: error, subject: oak, seconds: 70}
  - {at: 50, kind: error, subject: elm, seconds: 110}
  - {at: 80, kind: error, subject: oak, seconds: 80, spared_addresses: 2}
  seconds: 140
