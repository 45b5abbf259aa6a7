about: While another tenant keeps the alert open, a failure after more than half an hour is new, and does not wait.
trial: traffic
world:
  services:
  - name: oak
    traffic: {label: tenant}
    has_checks: false
  destinations:
  - {name: red-chat}
  events:
  - at: 40
    kind: requests_fail
    subject: oak
    seconds: 2100
    share: 1.0
    sources: [servers]
    part: initech
  - at: 41
    kind: requests_fail
    subject: oak
    seconds: 90
    share: 1.0
    sources: [servers]
    part: globex
  - {at: 120, kind: acknowledge, subject: oak}
  - at: 2040
    kind: requests_fail
    subject: oak
    seconds: 100
    share: 1.0
    sources: [servers]
    part: globex
  seconds: 2140
  scrape_every: 15
