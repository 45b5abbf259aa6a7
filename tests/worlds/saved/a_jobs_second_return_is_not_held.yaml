about: A job returns twice. Its all-clear must come ten minutes after the second return, not after the first.
world:
  services:
  - {name: alder, every: 60, is_job: true}
  destinations:
  - {name: red-webhook}
  - {name: red-pagerduty, kind: pagerduty}
  events:
  - {at: 20, kind: error, subject: alder, seconds: 60}
  - {at: 200, kind: error, subject: alder, seconds: 70}
  - {at: 440, kind: error, subject: alder, seconds: 70}
  seconds: 1250
