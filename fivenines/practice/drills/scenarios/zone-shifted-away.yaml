name: zone-shifted-away
about: The power of az1 goes for long; its routers are taken out of the DNS, customers go elsewhere, and they come back when the zone is well.
faults:
  - {at: 5s, for: 60s, kind: power_off, zone: az1}
expect:
  incident: {scope: {zone: az1}, severity: page, within: 10s}
  mitigated: {hook: shift-zone, within: 60s}
  pages_at_most: 1
