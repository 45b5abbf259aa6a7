name: dns-servfail
about: The DNS server answers SERVFAIL for every endpoint; connections that are open go on.
faults:
  - {at: 5s, for: 20s, kind: dns, endpoint: any, answer: servfail}
expect:
  incident: {scope: {region: local}, operations: [read, write], side: client, severity: page, within: 10s}
  pages_at_most: 1
  clears_after: 20s
  clears_within: 75s
