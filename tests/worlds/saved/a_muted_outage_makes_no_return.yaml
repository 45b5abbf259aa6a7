about: Nobody hears of an outage under a silence. So the next one is no return, and pages at once.
world:
  services:
  - {name: oak, every: 10, within: 1}
  destinations:
  - {name: chat}
  events:
  - {at: 5, kind: silence, subject: oak, seconds: 80}
  - {at: 10, kind: error, subject: oak, seconds: 35}
  - {at: 150, kind: error, subject: oak, seconds: 60}
  seconds: 250
