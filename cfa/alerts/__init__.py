"""Decide who must know: turn the findings about checks and traffic into each service's alerts, and those into incidents.

``service_alerts`` takes the findings, and has a ``monitor`` for each service. To follow a failure from there, read
``outage`` (failing checks page and resolve), ``joint`` (failing traffic joins them) and ``groups`` (alerts become
incidents).
"""
