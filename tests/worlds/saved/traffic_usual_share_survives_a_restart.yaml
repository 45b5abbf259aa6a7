about: A tenant always has errors. After a restart, three times as many page nobody, but its outage does.
trial: traffic
world:
  services:
  - name: oak
    traffic: {rate: 40, label: tenant}
    has_checks: false
    objective: 0.999
  destinations:
  - {name: red-chat}
  events:
  - at: 0
    kind: background
    subject: oak
    seconds: 4500
    share: 0.05
    sources: [servers]
    part: initech
  - {at: 3700, kind: restart, seconds: 2}
  - at: 3750
    kind: background
    subject: oak
    seconds: 330
    share: 0.1
    sources: [servers]
    part: initech
  - at: 4250
    kind: requests_fail
    subject: oak
    seconds: 250
    share: 1.0
    sources: [servers]
    part: initech
  seconds: 4500
  scrape_every: 30
