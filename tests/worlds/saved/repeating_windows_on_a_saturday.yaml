about: Of four series, only the daily one and the weekly one that began on a Saturday have a window today. All four services
  fail beyond it.
world:
  services:
  - {name: oak, every: 10, within: 1}
  - {name: elm, address: 192.0.2.2, every: 10, within: 1}
  - {name: fir, address: 192.0.2.3, every: 10, within: 1}
  - {name: yew, address: 192.0.2.4, every: 10, within: 1}
  destinations:
  - {name: chat}
  events:
  - {at: 10, kind: maintenance, subject: elm, seconds: 80, notice: 5, repeat: weekly, days_ago: 3}
  - {at: 10, kind: maintenance, subject: fir, seconds: 80, notice: 5, repeat: weekly, days_ago: 7}
  - {at: 10, kind: maintenance, subject: oak, seconds: 80, notice: 5, repeat: weekdays, days_ago: 1, is_excluded: true}
  - {at: 10, kind: maintenance, subject: yew, seconds: 80, notice: 5, repeat: daily, days_ago: 2, is_excluded: true}
  - {at: 15, kind: error, subject: oak, seconds: 110}
  - {at: 16, kind: error, subject: fir, seconds: 110}
  - {at: 17, kind: error, subject: yew, seconds: 110}
  - {at: 40, kind: error, subject: elm, seconds: 85}
  seconds: 160
  teams:
  - {name: red}
  time_zone: Asia/Tokyo
  epoch: 1795820400.0
