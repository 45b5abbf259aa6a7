about: The planted fault of this name breaks the rule missing_downtime here.
world:
  services:
  - {name: oak, every: 30}
  destinations:
  - {name: chat}
  events:
  - {at: 10, kind: error, subject: oak, seconds: 90}
  seconds: 150
