about: One of three locations dies in an outage. When the next one sees the recovery, the dead one's last failure completes
  the quorum, so the downtime ends seconds before the outage did.
world:
  services:
  - {name: oak, every: 2, page_after: 10, retries: 0}
  destinations:
  - {name: chat}
  events:
  - {at: 33.7, kind: error, subject: oak, seconds: 20}
  - {at: 45.4, kind: kill, subject: az3, seconds: 20}
  seconds: 80
  locations: 3
