about: Growth counts from a share that has held for ten minutes.
trial: scripts
world:
  services:
  - name: oak
    remind: null
    traffic:
      rate: 200
      sources: [servers, clients]
      label: tenant
    has_checks: false
  destinations:
  - {name: red-chat}
  - {name: red-other, kind: alertmanager}
  events:
  - at: 40
    kind: requests_fail
    subject: oak
    seconds: 90
    share: 0.6
    sources: [servers, clients]
  - {at: 105, kind: acknowledge, subject: oak}
  - at: 130
    kind: requests_fail
    subject: oak
    seconds: 650
    share: 0.05
    sources: [servers, clients]
  - at: 780
    kind: requests_fail
    subject: oak
    seconds: 80
    share: 0.6
    sources: [servers, clients]
  seconds: 923
  seed: 18
  teams:
  - {name: red}
  epoch: 1795424480.0
  scrape_every: 10
  script: growth_counts_from_a_share_that_has_held_for_ten_minutes
  expected:
  - {destination: red-chat, heading: PAGE, since: 60.0, until: 102.0}
  - {destination: red-chat, heading: PAGE, since: 800.0, until: 842.0}
  - {destination: red-chat, heading: RESOLVED .*back after, since: 870, until: 922.0}
