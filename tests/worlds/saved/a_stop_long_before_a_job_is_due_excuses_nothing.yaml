about: The engine is off for a while, but is back long before a silent job's run is due. That run pages.
world:
  services:
  - {name: oak, every: 120, is_job: true}
  destinations:
  - {name: chat}
  events:
  - {at: 10, kind: hang, subject: oak, seconds: 200}
  - {at: 20, kind: restart, seconds: 30}
  seconds: 170
