about: The all-clear soon follows the return of the counters.
trial: traffic
world:
  services:
  - name: oak
    traffic: {rate: 1000, label: tenant}
  destinations:
  - {name: red-other, kind: pagerduty}
  events:
  - at: 33
    kind: requests_fail
    subject: oak
    seconds: 125
    share: 0.3
    sources: [servers]
  - at: 128
    kind: unreadable
    subject: oak
    seconds: 400
    sources: [servers, clients]
  seconds: 638
  seed: 118
  teams:
  - {name: red}
  epoch: 1795424469.0
