about: A canary comes back during an outage, which must not be dated anew.
world:
  services:
  - {name: alder, team: blue, every: 60, within: 10, page_after: 10, has_extra_check: true}
  - {name: aspen, team: blue, every: 60, within: 20, remind: 120, needs: alder}
  destinations:
  - {name: blue-slack, kind: slack, team: blue}
  events:
  - {at: 3.8, kind: restart, subject: az2, seconds: 90}
  - {at: 7.5, kind: hang, subject: aspen, seconds: 141.6}
  - {at: 20.6, kind: error, subject: alder, seconds: 116.8}
  seconds: 179
  locations: 3
  seed: 848
