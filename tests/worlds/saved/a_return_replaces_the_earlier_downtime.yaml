about: The planted fault of this name breaks the rule missing_downtime here.
trial: healthy-twins
world:
  services:
  - {name: oak, page_after: 45, retries: 0}
  destinations:
  - {name: chat}
  events:
  - {at: 18.5, kind: hang, subject: oak, seconds: 35}
  - {at: 19.9, kind: restart, subject: centre, seconds: 8}
  - {at: 81.5, kind: error, subject: oak, seconds: 3.5}
  - {at: 106.0, kind: error, subject: oak, seconds: 35}
  seconds: 171
  seed: 20
