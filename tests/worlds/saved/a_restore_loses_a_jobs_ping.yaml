about: A restore within seconds of its backup loses a ping. The run must be excused, because the job works.
world:
  services:
  - {name: beech, address: 192.0.2.2, every: 30, within: 30, page_after: 10, remind: 60, is_job: true}
  destinations:
  - {name: red-pagerduty, kind: pagerduty}
  events:
  - {at: 181.9, kind: error, subject: beech, seconds: 254.2}
  - {at: 524.6, kind: backup}
  - {at: 527.6, kind: restore, seconds: 3}
  seconds: 565
  seed: 70270
