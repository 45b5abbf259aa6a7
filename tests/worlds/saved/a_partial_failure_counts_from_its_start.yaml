about: Half of the probes fail for 90 s before that pages. The failures before the page count too, although they are many.
world:
  services:
  - {name: alder, every: 2, page_after: 45}
  destinations:
  - {name: red-webhook}
  events:
  - {at: 20, kind: flaky, subject: alder, seconds: 130, one_in: [2, 2, 2]}
  seconds: 160
  locations: 3
