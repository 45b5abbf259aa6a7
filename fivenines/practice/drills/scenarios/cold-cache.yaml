name: cold-cache
about: Every router's cache is flushed each second, then at every request. With a bimodal cache the load on MemDS jumps; with constant work it stays the same.
lasts: 42s
faults:
  # Both halves set their mode, so the drill shows the same under either value of cluster.metadata_cache.
  - {at: 0s, for: 20s, kind: metadata_cache, mode: bimodal}
  - {at: 20s, for: 22s, kind: metadata_cache, mode: constant}
  - {at: 6s, for: 8s, kind: cold_cache, ms: 1000}
  - {at: 14s, for: 4s, kind: cold_cache, ms: 0}
  - {at: 27s, for: 8s, kind: cold_cache, ms: 1000}
  - {at: 35s, for: 4s, kind: cold_cache, ms: 0}
figures:
  - {name: MemDS lookups per request, rate: store_memds_lookups_total, per: store_requests_total}
  - {name: Cache misses per request, rate: 'store_memds_lookups_total{cache="miss"}', per: store_requests_total}
  - {name: Failed probes a second, rate: failed_probes_total}
expect:
  incident: none
  failed_probes_at_most: 0
  figures:
    - {name: MemDS lookups per request, from: 1s, to: 6s, of: min, at_most: 0.005}
    - {name: MemDS lookups per request, from: 6s, to: 13s, at_least: 0.05}
    - {name: MemDS lookups per request, from: 15s, to: 18s, at_least: 0.9}
    - {name: MemDS lookups per request, from: 21s, to: 27s, at_least: 0.95, at_most: 1.05}
    - {name: MemDS lookups per request, from: 27s, to: 35s, at_least: 0.95, at_most: 1.05}
    - {name: MemDS lookups per request, from: 35s, to: 41s, at_least: 0.95, at_most: 1.05}
    - {name: Cache misses per request, from: 27s, to: 34s, at_least: 0.05}
    - {name: Cache misses per request, from: 36s, to: 39s, at_least: 0.9}
