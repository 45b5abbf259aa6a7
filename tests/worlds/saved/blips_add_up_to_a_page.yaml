about: Two outages are each shorter than page_after. Together they are longer, so the second one pages.
world:
  services:
  - {name: oak, every: 2, within: 1, page_after: 45}
  destinations:
  - {name: chat}
  - {name: pager, kind: pagerduty}
  events:
  - {at: 10, kind: error, subject: oak, seconds: 35}
  - {at: 200, kind: error, subject: oak, seconds: 35}
  seconds: 270
