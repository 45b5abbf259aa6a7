about: A blip counts, two failing checks count once, a crash loses nothing, time without a canary is not watched, and an open
  outage counts up to now.
world:
  services:
  - {name: oak, within: 1, page_after: 20}
  - {name: elm, address: 192.0.2.2, every: 10, within: 1, has_extra_check: true}
  - {name: fir, address: 192.0.2.3, every: 30, within: 1}
  destinations:
  - {name: chat}
  events:
  - {at: 12, kind: error, subject: oak, seconds: 14}
  - {at: 30, kind: error, subject: elm, seconds: 60}
  - {at: 70, kind: kill, seconds: 10}
  - {at: 140, kind: kill, subject: az1, seconds: 50}
  - {at: 260, kind: error, subject: fir, seconds: 100}
  seconds: 330
