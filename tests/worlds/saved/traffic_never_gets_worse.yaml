about: The planted fault of this name breaks the rule paged_when_worse here.
trial: traffic
world:
  services:
  - name: oak
    traffic: {}
    has_checks: false
  destinations:
  - {name: chat}
  events:
  - at: 20
    kind: requests_fail
    subject: oak
    seconds: 200
    share: 0.05
    sources: [servers]
  - {at: 80, kind: acknowledge, subject: oak}
  - at: 90
    kind: requests_fail
    subject: oak
    seconds: 130
    share: 0.8
    sources: [servers]
  seconds: 160
  scrape_every: 5
