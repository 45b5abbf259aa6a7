about: After a gap, one count covers a minute. A few seconds of retries in it cost 25 s after the outage's end.
trial: traffic
breaks: [charged_once, false_part_downtime]
world:
  services:
  - name: oak
    traffic:
      sources: [servers, clients]
      label: tenant
      prometheus_every: 15
      prometheus_delay: 30
  destinations:
  - {name: red-chat}
  - {name: red-other, kind: pagerduty}
  events:
  - at: 0
    kind: background
    subject: oak
    seconds: 569
    share: 0.001
    sources: [servers, clients]
  - {at: 135, kind: error, subject: oak, seconds: 164}
  - at: 135
    kind: requests_fail
    subject: oak
    seconds: 164
    share: 1.0
    sources: [clients]
    storm: 5
  - at: 135
    kind: reset
    subject: oak
    seconds: 164
    sources: [servers]
  - at: 299
    kind: unreadable
    subject: oak
    seconds: 50
    sources: [clients]
    host: client1
  seconds: 569
  seed: 3260
  teams:
  - {name: red}
  epoch: 1795424628.0
  scrape_every: 5
