about: The planted fault of this name breaks the rule excluded_downtime here.
world:
  services:
  - {name: oak}
  destinations:
  - {name: chat}
  events:
  - {at: 10, kind: maintenance, subject: oak, seconds: 30, is_excluded: true}
  - {at: 15, kind: error, subject: oak, seconds: 50}
  seconds: 90
