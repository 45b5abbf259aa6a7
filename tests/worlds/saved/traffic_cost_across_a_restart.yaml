about: The cost leaves out the same unwatched time as the uptime.
trial: traffic
world:
  services:
  - name: oak
    traffic: {servers: 3, label: tenant}
  - name: elm
    team: blue
    address: 192.0.2.2
    traffic:
      rate: 1000.0
      sources: [clients]
  destinations:
  - {name: blue-chat, team: blue}
  - {name: red-other, kind: slack}
  events:
  - at: 144.0
    kind: requests_fail
    subject: elm
    seconds: 195.0
    share: 1.0
    sources: [clients]
  - {at: 200.0, kind: kill, subject: centre, seconds: 20.0}
  seconds: 533.0
  seed: 346
  teams:
  - {name: blue}
  - {name: red}
  epoch: 1795424637.0
  scrape_every: 60
