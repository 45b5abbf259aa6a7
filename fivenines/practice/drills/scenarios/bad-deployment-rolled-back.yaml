name: bad-deployment-rolled-back
about: One of six routers gets a bad version, and no operator steps in; the alarm engine rolls it back, and canaries see that it helped.
faults:
  - {at: 5s, for: 90s, kind: version, router: az3-router-1, version: 9.9.9-bad}
expect:
  incident: {scope: {version: 9.9.9-bad}, scope_or: [{router: az3-router-1}], severity: page, within: 10s}
  mitigated: {hook: roll-back, within: 60s}
  pages_at_most: 1
