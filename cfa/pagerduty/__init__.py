"""Learn of the acknowledgements that people make in PagerDuty, by asking its REST API.

``schedule`` says when to ask, ``client`` asks, ``rules`` says what an answer covers, and ``reader`` joins them. Pages are
sent by :mod:`cfa.delivery.destinations.pagerduty`, which shares no connection with this package.
"""
