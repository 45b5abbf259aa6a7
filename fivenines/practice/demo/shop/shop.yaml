services:
  demo-shop:
    group: Storefront
    # If both fail, only the store pages.
    needs: store
    every: 5s
    within: 5s
    page_after: 15s
    slow: {limit: 500 ms, objective: 99 %}
    steps:  # the check logs in
      - post: http://127.0.0.1:8094/login
        form: {user: canary, password: demo}
      - get: /account
        expect: Hello canary
    counters:  # what the server answered
      scrape: http://127.0.0.1:8094/metrics
      total: shop_requests_total
      bad: code=~"5.."
      duration: shop_request_seconds
      build_info: shop_build_info
      part: tenant
    clients:  # what the customers got
      scrape: http://127.0.0.1:8094/app/metrics
      total: app_requests_total
      bad: outcome="failed"
      part: tenant
    heartbeat:
      every: 30s
      grace: 2m
      token: demo-shop-job-not-a-secret
  demo-search:
    group: Storefront
    url: http://127.0.0.1:8094/find
    every: 5s
    within: 5s
