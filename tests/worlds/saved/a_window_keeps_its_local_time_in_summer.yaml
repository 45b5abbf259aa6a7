about: A series that began in winter has its window on the first working day of summer time. Another series is ended in its
  window.
world:
  services:
  - {name: oak, every: 10, within: 1}
  - {name: elm, address: 192.0.2.2, every: 10, within: 1}
  destinations:
  - {name: chat}
  events:
  - {at: 10, kind: maintenance, subject: elm, seconds: 200, notice: 5, repeat: daily, days_ago: 7, is_excluded: true}
  - {at: 10, kind: maintenance, subject: oak, seconds: 60, notice: 5, repeat: weekdays, days_ago: 3, is_excluded: true}
  - {at: 15, kind: error, subject: oak, seconds: 120}
  - {at: 16, kind: error, subject: elm, seconds: 120}
  - {at: 100, kind: end_mute, subject: elm}
  seconds: 170
  teams:
  - {name: red}
  time_zone: Europe/Berlin
  epoch: 1806303600.0
