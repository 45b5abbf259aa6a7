about: The planted fault of this name breaks the rule false_downtime here.
trial: healthy-twins
world:
  services:
  - {name: oak, retries: 0}
  destinations:
  - {name: chat}
  events:
  - {at: 10.4, kind: hang, subject: oak, seconds: 21}
  - {at: 52.4, kind: error, subject: oak, seconds: 3.5}
  - {at: 59.4, kind: error, subject: oak, seconds: 21}
  - {at: 108.4, kind: hang, subject: oak, seconds: 21}
  - {at: 108.6, kind: restart, seconds: 8}
  seconds: 159
  locations: 2
  seed: 38
