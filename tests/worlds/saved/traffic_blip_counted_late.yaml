about: One server reports a blip late. That does not make it a lasting failure of its zone.
trial: traffic
world:
  services:
  - name: oak
    traffic: {servers: 3}
  destinations:
  - {name: red-chat}
  events:
  - at: 0
    kind: requests_fail
    subject: oak
    seconds: 946
    share: 5.0e-05
    sources: [servers]
  - at: 50
    kind: requests_fail
    subject: oak
    seconds: 2
    share: 1.0
    sources: [servers]
  - at: 51
    kind: unreadable
    subject: oak
    seconds: 50
    sources: [servers]
    host: server3
  seconds: 142
  seed: 370
  teams:
  - {name: red}
  epoch: 1795424498.0
  scrape_every: 15
