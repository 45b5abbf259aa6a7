about: The tenants stop asking. The probes that the servers still count are no recovery.
trial: traffic
world:
  services:
  - name: oak
    page_after: 60
    traffic: {clients: 3, label: tenant}
  destinations:
  - {name: red-other, kind: alertmanager}
  events:
  - at: 62
    kind: requests_fail
    subject: oak
    seconds: 184
    share: 0.3
    sources: [servers]
  - {at: 246, kind: idle, subject: oak, seconds: 450}
  seconds: 448
  seed: 319
  teams:
  - {name: red}
  epoch: 1795424683.0
  scrape_every: 10
