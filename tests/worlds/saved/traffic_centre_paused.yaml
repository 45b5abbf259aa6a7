about: The counts show an outage for the time in which the canary was paused.
trial: traffic
breaks: [true_cost]
world:
  services:
  - name: elm
    team: blue
    address: 192.0.2.2
    traffic:
      rate: 5
      sources: [servers, clients]
  destinations:
  - {name: blue-other, kind: slack, team: blue}
  events:
  - {at: 29, kind: error, subject: elm, seconds: 119}
  - {at: 41, kind: pause, subject: centre, seconds: 90}
  seconds: 179
  seed: 17
  teams:
  - {name: blue}
  epoch: 1795424441.0
