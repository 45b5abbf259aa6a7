about: The planted fault of this name breaks the rule paged here.
world:
  services:
  - {name: oak, every: 60, is_job: true}
  destinations:
  - {name: chat}
  events:
  - {at: 20, kind: hang, subject: oak, seconds: 200}
  - {at: 62, kind: restart, seconds: 1}
  seconds: 100
