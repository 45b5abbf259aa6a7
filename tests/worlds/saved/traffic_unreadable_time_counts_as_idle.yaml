about: A tenants page stays open while nothing can be read.
trial: scripts
world:
  services:
  - name: oak
    remind: null
    traffic: {rate: 200, label: tenant}
    has_checks: false
  destinations:
  - {name: red-chat}
  - {name: red-other, kind: pagerduty}
  events:
  - at: 40
    kind: requests_fail
    subject: oak
    seconds: 540
    share: 1.0
    sources: [servers]
    part: hooli
  - at: 120
    kind: unreadable
    subject: oak
    seconds: 400
    sources: [servers, clients]
  seconds: 643
  seed: 50
  teams:
  - {name: red}
  epoch: 1795424577.0
  scrape_every: 10
  script: a_tenants_page_stays_open_while_nothing_can_be_read
  expected:
  - {destination: red-chat, heading: PAGE, since: 60.0, until: 102.0}
  - {destination: red-chat, heading: RESOLVED .*back after, since: 590, until: 642.0}
