name: endpoint-ten-percent
about: A tenth of all requests to one endpoint fails. A ticket opens within seconds, and the projected cost to the error budget makes it a page.
faults:
  - {at: 5s, for: 70s, kind: error, endpoint: dualstack, status: 503, probability: 0.1}
expect:
  incident: {scope: {endpoint: dualstack}, side: both, severity: page, within: 40s}
  pages_at_most: 1
  clears_after: 70s
  clears_within: 130s
