about: The counts show an outage for the time in which the canary was paused.
trial: traffic
world:
  services:
  - name: elm
    team: blue
    address: 192.0.2.2
    traffic:
      rate: 5.0
      sources: [servers, clients]
  destinations:
  - {name: blue-other, kind: slack, team: blue}
  events:
  - {at: 29.0, kind: error, subject: elm, seconds: 119.0}
  - at: 29
    kind: requests_fail
    subject: elm
    seconds: 119
    share: 1.0
    sources: [servers, clients]
  - {at: 41.0, kind: pause, subject: centre, seconds: 90.0}
  seconds: 179.0
  seed: 17
  teams:
  - {name: blue}
  epoch: 1795424441.0
