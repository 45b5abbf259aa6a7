about: A follower began to hang before the page of its cause, but is seen only after the acknowledgement.
world:
  services:
  - {name: alder, every: 30, within: 10, remind: 120}
  - {name: aspen, every: 60, within: 30, remind: 120, needs: alder}
  destinations:
  - {name: red-pagerduty, kind: pagerduty}
  events:
  - {at: 27.8, kind: error, subject: alder, seconds: 89.4}
  - {at: 39.0, kind: hang, subject: aspen, seconds: 209.7}
  - {at: 82.8, kind: acknowledge, subject: alder}
  seconds: 132
  seed: 70318
  teams:
  - {name: red, hours: 'mon-fri 08:00-18:00'}
  time_zone: Asia/Tokyo
  epoch: 1795823918.0
