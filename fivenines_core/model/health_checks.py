"""Recognise the requests of load balancers, orchestrators and Prometheus, which are no customer's (pure).

Each one that succeeds would end a run of failures, and so make an outage look smaller.
"""

import re

HEALTH_PATHS = "(/api)?(/v[0-9]+[-_/]|/-/|/)_?(health[yz]?|health[-_]?check|livez|readyz?|ping)(/(live|ready))?/?"
MONITORING_PATHS = f"{HEALTH_PATHS}|(/-)?/(metrics|prometheus)/?|/actuator(/.*)?"
LOGGED_MONITORING_PATH = re.compile(rf"(?:[a-z]++://[^/]*+)?(?:{MONITORING_PATHS})(?:\?.*)?")
"""One of those as a log has it, which may be with an origin and a query."""
MONITORING_WORDS = ("health", "livez", "ready", "ping", "metrics", "prometheus", "actuator")
"""Each of those paths has one of these."""
HEALTH_CHECKERS = ("kube-probe", "ELB-HealthChecker", "GoogleHC", "Envoy/HC", "Consul Health Check")
"""The beginnings of their user agents."""
