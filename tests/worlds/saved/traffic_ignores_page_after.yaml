about: The planted fault of this name breaks the rule needless_blip here.
trial: traffic
world:
  services:
  - name: oak
    page_after: 90
    traffic: {}
    has_checks: false
  destinations:
  - {name: chat}
  events:
  - at: 20
    kind: requests_fail
    subject: oak
    seconds: 50
    share: 1.0
    sources: [servers]
  seconds: 100
  scrape_every: 5
