about: A follower joins an acknowledged alert in PagerDuty, and is silenced. The alert must end with its cause.
world:
  services:
  - {name: alder, address: 192.0.2.2, every: 30, within: 10}
  - {name: beech, every: 10, within: 5, page_after: null, needs: alder}
  destinations:
  - {name: red-pagerduty, kind: pagerduty}
  events:
  - {at: 11.0, kind: error, subject: alder, seconds: 104.4}
  - {at: 54.3, kind: error, subject: beech, seconds: 138.1}
  - {at: 66.0, kind: acknowledge, subject: alder}
  - {at: 115.0, kind: silence_button, subject: alder, seconds: 90.0}
  seconds: 187.0
  seed: 7577
  teams:
  - {name: red, hours: 'tue-sun 08:00-18:00'}
  time_zone: Asia/Kathmandu
  epoch: 1795403471.0
