about: A service recovers a moment before its window ends, which only the next probe shows. Nobody is paged.
world:
  services:
  - {name: alder, every: 30, writes: true}
  destinations:
  - {name: red-webhook}
  events:
  - {at: 15, kind: maintenance, subject: alder, seconds: 100}
  - {at: 20, kind: error, subject: alder, seconds: 92}
  seconds: 200
