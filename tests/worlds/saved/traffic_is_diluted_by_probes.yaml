about: The planted fault of this name breaks the rule missing_downtime here.
trial: traffic
world:
  services:
  - name: oak
    every: 1
    within: 1
    traffic: {rate: 2, label: route}
  destinations:
  - {name: chat}
  events:
  - at: 20
    kind: requests_fail
    subject: oak
    seconds: 70
    share: 1.0
    sources: [servers]
  seconds: 120
  scrape_every: 5
