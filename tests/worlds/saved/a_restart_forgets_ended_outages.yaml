about: The planted fault of this name breaks the rule missing_downtime here.
world:
  services:
  - {name: alder, team: green, address: 192.0.2.2, every: 30, within: 10}
  - {name: aspen, every: 60, within: 30, page_after: null}
  - {name: beech, team: green, address: 192.0.2.2, every: 30, within: 10, page_after: 45, remind: 120, needs: aspen}
  destinations:
  - {name: green-webhook, team: green, takes_tickets: false}
  - {name: red-slack, kind: slack, takes_tickets: false}
  events:
  - {at: 75.8, kind: error, subject: beech, seconds: 219.0}
  - {at: 85.9, kind: silence_button, subject: beech, seconds: 90}
  - {at: 87.4, kind: acknowledge_in_pager, subject: beech}
  - {at: 147.0, kind: acknowledge_in_pager, subject: beech}
  - {at: 152.0, kind: error, subject: alder, seconds: 77.4}
  - {at: 687.4, kind: error, subject: alder, seconds: 160}
  - {at: 784.9, kind: kill_in_delivery, seconds: 1}
  - {at: 907.4, kind: error, subject: alder, seconds: 160}
  seconds: 1000
  seed: 54
  teams:
  - {name: green, hours: 'tue-sun 08:00-18:00'}
  - {name: red, hours: 'mon 09:00-09:01'}
  time_zone: Europe/Berlin
  epoch: 1806303329.0
