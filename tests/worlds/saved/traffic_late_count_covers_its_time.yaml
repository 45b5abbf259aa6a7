about: A tenant is down for twelve minutes in which the counters cannot be read. That costs twelve minutes.
trial: traffic
world:
  services:
  - name: oak
    traffic: {label: tenant}
    has_checks: false
  destinations:
  - {name: red-chat}
  events:
  - at: 50
    kind: unreadable
    subject: oak
    seconds: 730
    sources: [servers]
  - at: 55
    kind: requests_fail
    subject: oak
    seconds: 720
    share: 1.0
    sources: [servers]
    part: acme
  seconds: 900
  scrape_every: 10
