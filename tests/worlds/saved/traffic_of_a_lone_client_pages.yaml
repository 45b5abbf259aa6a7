about: The planted fault of this name breaks the rule needless_lone_client here.
trial: traffic
world:
  services:
  - name: oak
    traffic:
      sources: [servers, clients]
      clients: 3
    has_checks: false
  destinations:
  - {name: chat}
  events:
  - at: 20
    kind: requests_fail
    subject: oak
    seconds: 100
    share: 1.0
    sources: [clients]
    host: client3
  seconds: 115
  scrape_every: 5
