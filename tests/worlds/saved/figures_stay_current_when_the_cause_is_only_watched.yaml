about: A returned cause recovers and is listed last. The next update must have its current cost all the same.
world:
  services:
  - {name: alder, team: green, remind: 60}
  - {name: birch, team: green, page_after: null, needs: alder}
  destinations:
  - {name: green-pagerduty, kind: pagerduty, team: green, has_api_key: true}
  events:
  - {at: 33.6, kind: error, subject: birch, seconds: 42.6}
  - {at: 35.3, kind: error, subject: alder, seconds: 37.5}
  - {at: 205.5, kind: error, subject: alder, seconds: 54.9}
  - {at: 227.5, kind: error, subject: birch, seconds: 277.0}
  seconds: 298
  seed: 524
  teams:
  - {name: green, hours: 'sat-sun 02:00-09:00'}
  time_zone: America/New_York
  epoch: 1825566965.0
