about: With two or three requests in a slot, the slots' shares differ by chance from the share of all requests.
trial: traffic
breaks: [false_part_downtime]
world:
  services:
  - name: oak
    traffic:
      rate: 5
      sources: [servers, clients]
      label: tenant
    has_checks: false
  destinations:
  - {name: red-chat}
  - {name: red-other, kind: alertmanager}
  events:
  - at: 0
    kind: background
    subject: oak
    seconds: 1322
    share: 0.0005
    sources: [servers, clients]
  - at: 40
    kind: requests_fail
    subject: oak
    seconds: 142
    share: 0.2
    sources: [servers, clients]
  - at: 326
    kind: requests_fail
    subject: oak
    seconds: 272
    share: 0.2
    sources: [servers, clients]
  - at: 332
    kind: reset
    subject: oak
    seconds: 5
    sources: [clients]
  seconds: 1322
  seed: 2323
  teams:
  - {name: red}
  epoch: 1795424487.0
