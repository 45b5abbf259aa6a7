about: An outage is not charged again as scattered failures after the clock is set back.
trial: traffic
world:
  services:
  - name: oak
    traffic:
      sources: [clients]
      label: tenant
    has_checks: false
  destinations:
  - {name: red-other, kind: pagerduty}
  events:
  - at: 38
    kind: requests_fail
    subject: oak
    seconds: 118
    share: 1.0
    sources: [clients]
  - {at: 115, kind: clock, seconds: 600}
  seconds: 839
  seed: 79
  teams:
  - {name: red}
  epoch: 1795424425.0
