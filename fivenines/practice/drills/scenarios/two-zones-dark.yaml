name: two-zones-dark
about: Two of three zones lose power, and their canaries with it. Nothing can be written; the remaining canaries' results are trusted.
faults:
  - {at: 5s, for: 30s, kind: power_off, zone: az1}
  - {at: 5s, for: 30s, kind: power_off, zone: az3}
expect:
  incidents:
    - {scope: {zone: az1}, scope_or: [{zone: az3}, {region: local}], severity: page, within: 10s}
  pages_at_most: 2
  clears_within: 150s
