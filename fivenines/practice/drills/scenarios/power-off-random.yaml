name: power-off-random
about: Zones and storage nodes lose power at random for ten minutes. No acknowledged write is lost; pages are counted but not checked.
lasts: 10m
faults:
  - {kind: power_off, random: {of: [zone, node], for: 5s..25s, pause: 200ms..20s, nodes_at_most: 3}}
traffic: {table: canary, keys: 200, rate: 60}
expect:
  incident: any
  durable: true
  whole: true
  whole_within: 2m
