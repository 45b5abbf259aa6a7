about: The quorum is two, but two of the three canaries are dead. The one that is left pages by itself.
world:
  services:
  - {name: alder, quorum: 2}
  destinations:
  - {name: red-webhook}
  events:
  - {at: 10, kind: kill, subject: az2, seconds: 130}
  - {at: 10, kind: kill, subject: az3, seconds: 130}
  - {at: 50, kind: error, subject: alder, seconds: 50}
  seconds: 130
  locations: 3
