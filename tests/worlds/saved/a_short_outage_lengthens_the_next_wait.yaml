about: >-
  After a short outage, the default wait is 30 s, also across a restart. Half an hour later, 20 s of failures therefore
  wake nobody, and a longer outage still does. A blip that is more than ten minutes old does not add to another.
world:
  services:
  - {name: alder, every: 10, page_after: null}
  - {name: beech, address: 192.0.2.2, every: 10, page_after: 45}
  destinations:
  - {name: red-webhook}
  events:
  - {at: 20, kind: error, subject: alder, seconds: 40}
  - {at: 200, kind: error, subject: beech, seconds: 40}
  - {at: 500, kind: kill, seconds: 1}
  - {at: 900, kind: error, subject: beech, seconds: 40}
  - {at: 1950, kind: error, subject: alder, seconds: 20}
  - {at: 2020, kind: error, subject: alder, seconds: 70}
  seconds: 2130
