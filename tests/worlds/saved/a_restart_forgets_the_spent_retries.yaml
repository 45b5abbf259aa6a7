about: The planted fault of this name breaks the rule retries here.
world:
  services:
  - {name: alder, team: green, every: 3600, within: 30, page_after: 10}
  - {name: walnut, address: 192.0.2.99, every: 30}
  - {name: aspen, every: 30, within: 10, page_after: null, remind: 120, writes: true, retries: 3}
  - {name: poplar, address: 192.0.2.99, every: 30}
  destinations:
  - {name: all-pagerduty, kind: pagerduty, team: all}
  events:
  - {at: 0.0, kind: add, subject: poplar, cue: alder, delay: 1}
  - {at: 0.0, kind: hang, subject: alder, seconds: 107.8}
  - {at: 0.0, kind: remove, subject: walnut, cue: alder, delay: 6}
  - {at: 11.1, kind: error, subject: aspen, seconds: 152.7}
  - {at: 11.1, kind: kill, subject: az1, seconds: 1, cue: aspen, delay: 37}
  - {at: 11.1, kind: kill, subject: centre, seconds: 1, cue: aspen, delay: 24}
  - {at: 11.1, kind: restart, subject: az1, seconds: 3, cue: aspen, delay: 1}
  - {at: 11.1, kind: restart, subject: az1, seconds: 12, cue: aspen, delay: 6}
  seconds: 92
  is_shorthand: true
  seed: 92
