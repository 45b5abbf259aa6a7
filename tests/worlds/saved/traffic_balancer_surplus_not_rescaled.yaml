about: A balancer fails beside an acknowledged tenant.
trial: scripts
world:
  services:
  - name: oak
    remind: null
    traffic:
      rate: 200
      sources: [servers, clients]
      label: tenant
      has_balancer: true
    has_checks: false
  destinations:
  - {name: red-chat}
  - {name: red-other, kind: pagerduty}
  events:
  - at: 40
    kind: requests_fail
    subject: oak
    seconds: 300
    share: 1.0
    sources: [servers, clients]
    part: acme
  - {at: 105, kind: acknowledge, subject: oak}
  - at: 130
    kind: requests_fail
    subject: oak
    seconds: 160
    share: 0.8
    sources: [clients]
  seconds: 393
  seed: 40
  teams:
  - {name: red}
  epoch: 1795424418.0
  scrape_every: 5
  script: a_balancer_fails_beside_an_acknowledged_tenant
  expected:
  - {destination: red-chat, heading: PAGE, since: 65.0, until: 97.0, says: tenant}
  - {destination: red-chat, heading: PAGE, since: 155.0, until: 187.0}
  - {destination: red-chat, heading: RESOLVED .*back after, since: 355, until: 392.0}
