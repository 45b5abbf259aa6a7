# For the alerts of `fivenines rules build`: one cause sends one alert. Add your receiver, or copy inhibit_rules into your own file.
route:
  receiver: on-call
  group_by: [region, service, severity]
  # Longer than one evaluation of the rules, so that a cause arrives before its symptoms are sent.
  group_wait: 45s
receivers:
  - name: on-call
inhibit_rules:
  # A zone or endpoint that fails beside healthy ones explains the region's alert and those of the other zones and endpoints.
  - source_matchers: ['alertname=~"Fivenines.+BudgetBurn"', 'cause="true"']
    target_matchers: ['alertname=~"Fivenines.+BudgetBurn"', 'cause=""']
    equal: [region, objective, long_window]
  # If none stands out, the region's alert speaks for all.
  - source_matchers: ['alertname="FiveninesRegionBudgetBurn"']
    target_matchers: ['alertname=~"Fivenines(Zone|Endpoint)BudgetBurn"', 'cause=""']
    equal: [region, objective, long_window]
  # A fast burn explains the slower burns of the same place. A ticket never holds back a page.
  - source_matchers: ['alertname=~"Fivenines.+BudgetBurn"', 'long_window="1h"']
    target_matchers: ['long_window=~"6h|3d"']
    equal: [alertname, region, zone, endpoint, objective]
  - source_matchers: ['alertname=~"Fivenines.+BudgetBurn"', 'long_window="6h"']
    target_matchers: ['long_window="3d"']
    equal: [alertname, region, zone, endpoint, objective]
  # The same for each objective of a service.
  - source_matchers: ['alertname=~"FiveninesService.+Burn"', 'long_window="1h"']
    target_matchers: ['long_window=~"6h|1d|3d"']
    equal: [alertname, region, service]
  - source_matchers: ['alertname=~"FiveninesService.+Burn"', 'long_window="6h"']
    target_matchers: ['long_window=~"1d|3d"']
    equal: [alertname, region, service]
  - source_matchers: ['alertname=~"FiveninesService.+Burn"', 'long_window="1d"']
    target_matchers: ['long_window="3d"']
    equal: [alertname, region, service]
