about: One service fails again 25 minutes after its all-clear, which is an update. Another does after 32 minutes, which is
  a page.
world:
  services:
  - {name: oak, every: 60, within: 1}
  - {name: elm, address: 192.0.2.2, every: 60, within: 1}
  destinations:
  - {name: chat}
  events:
  - {at: 5, kind: error, subject: elm, seconds: 130}
  - {at: 5, kind: error, subject: oak, seconds: 130}
  - {at: 1600, kind: error, subject: oak, seconds: 100}
  - {at: 2060, kind: error, subject: elm, seconds: 100}
  seconds: 2150
