about: A restore loses the end of a job's run. That once left a page open although the job worked.
world:
  services:
  - {name: walnut, address: 192.0.2.99, every: 3600}
  - {name: alder, every: 20, within: 20, page_after: 45}
  - {name: aspen, every: 10, within: 5, page_after: 45, remind: 60, needs: alder}
  - {name: beech, team: green, within: 30, page_after: 45, is_job: true, writes: true, run_seconds: 7, has_run_ids: true}
  - {name: poplar, address: 192.0.2.99, every: 20}
  - {name: birch, address: 192.0.2.2, every: 3600, page_after: 45, is_job: true}
  destinations:
  - {name: green-pagerduty, kind: pagerduty, team: green}
  - {name: red-pagerduty, kind: pagerduty}
  events:
  - {at: 16.1, kind: add, subject: poplar, cue: alder, delay: 1.0}
  - {at: 16.1, kind: hang, subject: alder, seconds: 136.3}
  - {at: 16.1, kind: remove, subject: walnut, cue: alder, delay: 6.0}
  - {at: 24.1, kind: stuck, subject: beech, seconds: 62.9}
  - {at: 26.6, kind: kill, subject: centre, seconds: 1.0}
  - {at: 40.0, kind: error, subject: aspen, seconds: 80.0}
  - {at: 103.6, kind: '429', subject: red-pagerduty, seconds: 127.0}
  - {at: 107.4, kind: kill, seconds: 40.0}
  - {at: 110.0, kind: acknowledge, subject: aspen}
  - {at: 115.0, kind: backup}
  - {at: 148.0, kind: hang, subject: aspen, seconds: 189.9}
  - {at: 150.0, kind: restore, seconds: 3.0}
  - {at: 166.3, kind: kill, seconds: 1.0}
  seconds: 293.0
  locations: 2
  seed: 1659
