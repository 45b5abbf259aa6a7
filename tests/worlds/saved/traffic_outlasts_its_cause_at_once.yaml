about: The planted fault of this name breaks the rule needless_follower here.
trial: traffic
world:
  services:
  - name: oak
    needs: elm
    traffic: {}
    has_checks: false
  - name: elm
    address: 192.0.2.2
    traffic: {}
  destinations:
  - {name: chat}
  events:
  - {at: 10, kind: error, subject: elm, seconds: 80}
  - at: 35
    kind: requests_fail
    subject: oak
    seconds: 82
    share: 1.0
    sources: [servers]
  seconds: 150
  scrape_every: 5
