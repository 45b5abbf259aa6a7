about: A failing server that vanishes is closed.
trial: scripts
world:
  services:
  - name: oak
    remind: null
    traffic: {rate: 200, servers: 3, label: tenant}
    has_checks: false
  destinations:
  - {name: red-chat}
  - {name: red-other, kind: pagerduty}
  events:
  - at: 40
    kind: requests_fail
    subject: oak
    seconds: 80
    share: 1.0
    sources: [servers]
    part: globex
    host: server2
  - at: 120
    kind: unreadable
    subject: oak
    seconds: 380
    sources: [servers]
    host: server2
  seconds: 538
  seed: 51
  teams:
  - {name: red}
  epoch: 1795424531.0
  scrape_every: 5
  script: a_failing_server_that_vanishes_is_closed
  expected:
  - {destination: red-chat, heading: PAGE, since: 65.0, until: 97.0}
  - {destination: red-chat, heading: CLOSED, since: 415, until: 457.0, omits: back after}
