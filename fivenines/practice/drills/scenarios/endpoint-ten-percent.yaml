name: endpoint-ten-percent
about: A tenth of all requests to one endpoint fails. The evidence is a ticket within seconds; what it will have cost when someone can act makes it a page.
faults:
  - {at: 5s, for: 70s, kind: error, endpoint: dualstack, status: 503, probability: 0.1}
expect:
  incident: {scope: {endpoint: dualstack}, side: both, severity: page, within: 40s}
  pages_at_most: 1
  clears_after: 70s
  clears_within: 130s
