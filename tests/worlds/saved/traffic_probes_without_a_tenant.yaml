about: Failed probes among the counts do not hold back the all-clear of the checks.
trial: traffic
world:
  services:
  - name: oak
    traffic: {servers: 3, label: tenant}
  destinations:
  - {name: red-other, kind: alertmanager}
  events:
  - {at: 57, kind: error, subject: oak, seconds: 128}
  seconds: 288
  seed: 42
  teams:
  - {name: red}
  epoch: 1795424654.0
  scrape_every: 10
