about: A tenth of the probes fail. That pages as a chronic failure, and must not page again as a partial one.
world:
  services:
  - {name: alder, every: 2, page_after: 60}
  destinations:
  - {name: red-webhook}
  events:
  - at: 20
    kind: flaky
    subject: alder
    seconds: 200
    one_in: [10]
  seconds: 230
