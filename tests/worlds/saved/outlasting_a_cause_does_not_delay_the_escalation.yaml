about: A pager is woken again when a service outlasts its cause. Its first page escalates on time all the same.
world:
  services:
  - {name: birch, team: green, address: 192.0.2.6, page_after: 10, remind: 60}
  - {name: cherry, address: 192.0.2.6, every: 10, within: 5, needs: birch}
  destinations:
  - {name: green-webhook, team: green, takes_tickets: false}
  - {name: red-alertmanager, kind: alertmanager, fallback: green-webhook, group_interval: 300}
  - {name: manager, kind: pagerduty, team: null, takes_tickets: false, has_api_key: true}
  events:
  - {at: 22.6, kind: error, subject: birch, seconds: 54.5}
  - {at: 66.2, kind: hang, subject: cherry, seconds: 137.2}
  seconds: 195
  escalation: 90
  seed: 97146
