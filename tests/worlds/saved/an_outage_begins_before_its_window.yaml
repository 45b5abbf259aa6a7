about: An announced window mutes nothing before it starts. Then it holds back reminders and the escalation, and at its end
  they all come.
world:
  services:
  - {name: oak, every: 10, within: 1, remind: 30}
  destinations:
  - {name: chat}
  - {name: manager, team: null, takes_tickets: false}
  events:
  - {at: 15, kind: error, subject: oak, seconds: 225}
  - {at: 65, kind: maintenance, subject: oak, seconds: 70, notice: 60, is_excluded: true}
  seconds: 280
  escalation: 60
