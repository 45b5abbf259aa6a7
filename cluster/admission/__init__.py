"""Global admission control, which holds each table to its throughput limit across all request routers.

A server keeps a token bucket for each limit, and grants each router a share to spend locally. Read ``budget.py`` (the
server's side) first, then ``allowance.py`` (the router's side). ``router.py`` applies them to requests.
"""
