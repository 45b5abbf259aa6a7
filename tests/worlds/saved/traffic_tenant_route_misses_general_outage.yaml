about: A tenants route hears of a general outage.
trial: scripts
world:
  services:
  - name: oak
    remind: null
    traffic:
      rate: 200
      sources: [clients]
      label: tenant
    has_checks: false
  destinations:
  - {name: red-chat}
  - {name: red-other, kind: slack}
  - {name: for-hooli, team: null, service: oak, part: hooli}
  events:
  - at: 40
    kind: requests_fail
    subject: oak
    seconds: 80
    share: 0.3
    sources: [clients]
  seconds: 183
  seed: 44
  teams:
  - {name: red}
  epoch: 1795424407.0
  scrape_every: 10
  script: a_tenants_route_hears_of_a_general_outage
  expected:
  - {destination: for-hooli, heading: PAGE, since: 60.0, until: 102.0}
  - {destination: for-hooli, heading: RESOLVED .*back after, since: 130, until: 182.0}
  - {destination: red-chat, heading: PAGE, since: 60.0, until: 102.0}
  - {destination: red-chat, heading: RESOLVED .*back after, since: 130, until: 182.0}
