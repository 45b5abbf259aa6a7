about: After a restore, the ticket that monitoring is back arrives outside the team's hours. That is right, because tickets
  about blind monitoring never wait.
world:
  services:
  - {name: alder, team: green, every: 30, within: 10}
  destinations:
  - {name: green-alertmanager, kind: alertmanager, team: green}
  events:
  - {at: 35.6, kind: stall, subject: green-alertmanager, seconds: 61.1}
  - {at: 36.6, kind: error, subject: alder, seconds: 89.4}
  - {at: 53.4, kind: backup}
  - {at: 88.4, kind: restore, seconds: 3.0}
  seconds: 113.0
  seed: 7006
  teams:
  - {name: green, hours: 'sat-sun 02:00-09:00'}
  time_zone: America/New_York
  epoch: 1825567095.0
