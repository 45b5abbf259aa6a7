about: One tenants route does not take anothers page.
trial: scripts
world:
  services:
  - name: oak
    team: nobody
    remind: null
    traffic:
      rate: 200
      sources: [servers, clients]
      label: tenant
    has_checks: false
  destinations:
  - {name: red-chat, team: null, takes_unrouted: true}
  - {name: for-globex, team: null, service: oak, part: globex}
  events:
  - at: 40
    kind: requests_fail
    subject: oak
    seconds: 80
    share: 1.0
    sources: [servers, clients]
    part: globex
  - at: 40
    kind: requests_fail
    subject: oak
    seconds: 80
    share: 1.0
    sources: [servers, clients]
    part: hooli
  seconds: 173
  seed: 42
  epoch: 1795424541.0
  scrape_every: 5
  script: one_tenants_route_does_not_take_anothers_page
  expected:
  - {destination: for-globex, heading: PAGE, since: 65.0, until: 97.0}
  - {destination: for-globex, heading: RESOLVED .*back after, since: 135, until: 172.0}
  - {destination: red-chat, heading: PAGE, since: 65.0, until: 97.0, says: hooli}
  - {destination: red-chat, heading: RESOLVED .*back after, since: 135, until: 172.0}
