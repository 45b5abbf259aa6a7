about: A relapse is news only after two minutes.
trial: scripts
world:
  services:
  - name: oak
    remind: null
    traffic: {rate: 200, label: tenant}
    has_checks: false
  destinations:
  - {name: red-chat}
  - {name: red-other, kind: slack}
  events:
  - at: 40
    kind: requests_fail
    subject: oak
    seconds: 80
    share: 1.0
    sources: [servers]
    part: globex
  - at: 40
    kind: requests_fail
    subject: oak
    seconds: 480
    share: 1.0
    sources: [servers]
    part: initech
  - {at: 105, kind: acknowledge, subject: oak}
  - at: 190
    kind: requests_fail
    subject: oak
    seconds: 80
    share: 1.0
    sources: [servers]
    part: globex
  - at: 350
    kind: requests_fail
    subject: oak
    seconds: 170
    share: 1.0
    sources: [servers]
    part: globex
  seconds: 583
  seed: 28
  teams:
  - {name: red}
  epoch: 1795424432.0
  scrape_every: 10
  script: a_relapse_is_news_only_after_two_minutes
  expected:
  - {destination: red-chat, heading: PAGE, since: 60.0, until: 102.0}
  - {destination: red-chat, heading: PAGE, since: 460, until: 502.0, says: globex}
  - {destination: red-chat, heading: RESOLVED .*back after, since: 530, until: 582.0}
