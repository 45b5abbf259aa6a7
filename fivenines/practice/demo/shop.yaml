services:
  demo-shop:
    # If both fail, only the store pages.
    needs: store
    every: 5s
    within: 5s
    page_after: 15s
    steps:  # a customer logs in
      - post: http://127.0.0.1:8094/login
        form: {user: canary, password: demo}
      - get: /account
        expect: Hello canary
    heartbeat:
      every: 30s
      grace: 2m
      token: demo-shop-job-not-a-secret
