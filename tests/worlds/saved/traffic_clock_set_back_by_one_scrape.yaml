about: Two scrapes have the same time, and the second still does not cover all the time since the server started.
trial: traffic
world:
  services:
  - name: oak
    page_after: 60
    traffic: {rate: 1000, label: tenant}
  destinations:
  - {name: red-other, kind: alertmanager}
  events:
  - at: 41
    kind: requests_fail
    subject: oak
    seconds: 179
    share: 1.0
    sources: [servers]
    part: initech
  - {at: 150, kind: clock, seconds: 5}
  seconds: 750
  seed: 2015
  teams:
  - {name: red}
  epoch: 1795424464.0
  scrape_every: 5
