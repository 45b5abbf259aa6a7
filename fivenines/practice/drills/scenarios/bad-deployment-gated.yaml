name: bad-deployment-gated
about: One router gets a bad version and another a good one; the gate rolls the first back and promotes the second.
faults:
  - {at: 2s, for: 45s, kind: version, router: az3-router-1, version: 9.9.9-bad, probability: 0.5}
  - {at: 2s, for: 45s, kind: version, router: az1-router-1, version: 9.9.8-good, probability: 0}
figures:
  - {name: "Server faults a second, bad version's router", rate: 'store_requests_total{outcome="server_fault",server="az3-router-1"}'}
  - {name: "Server faults a second, other routers", rate: 'store_requests_total{outcome="server_fault",server!="az3-router-1"}'}
expect:
  incident: any
  gate: {9.9.9-bad: roll_back, 9.9.8-good: promote}
  pages_at_most: 1
