about: A service returns for a short time, and then once more. The second return lasts, and must wake the pager.
world:
  services:
  - {name: alder, every: 10}
  destinations:
  - {name: red-webhook}
  - {name: red-pagerduty, kind: pagerduty}
  events:
  - {at: 20, kind: error, subject: alder, seconds: 30}
  - {at: 100, kind: error, subject: alder, seconds: 30}
  - {at: 190, kind: error, subject: alder, seconds: 170}
  seconds: 400
