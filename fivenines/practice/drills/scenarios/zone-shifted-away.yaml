name: zone-shifted-away
about: Zone az1 loses power for a long time. Its routers are taken out of the DNS, so customers go elsewhere until the zone is healthy again.
faults:
  - {at: 5s, for: 60s, kind: power_off, zone: az1}
expect:
  incident: {scope: {zone: az1}, severity: page, within: 10s}
  mitigated: {hook: shift-zone, within: 60s}
  pages_at_most: 1
