"""The Grafana dashboard *Three vantages*, which compares the three sources of request counts (pure).

The sources (the label ``vantage``) are the canaries' probes, the customers' own programs and the servers' own counters.
"""

from dashboards.boards import panels as p
from dashboards.boards import queries as q
from dashboards.boards.board import board

_COUNTERS = {
    "canaries": "canary_probe_attempts_total",
    "customers": "customer_attempts_total",
    "servers": "server_requests_total",
}
_IS_STORE = q.select("cfa_service_state", q.SERVICE, 'service="store"')
_ROUTERS = f"{q.p99('store_request_duration_seconds', by='job')} and on () {_IS_STORE}"
"""The routers' own latency metric, because the collector does not store the latencies of the bundled store."""
_LATENCIES = {
    "canaries": q.service_latency("canary_probe_duration_seconds", 0.99),
    "customers": q.service_latency("customer_attempt_duration_seconds", 0.99),
    "servers": f"{q.service_latency('server_request_duration_seconds', 0.99)} or on () ({_ROUTERS})",
}
_AVAILABILITY = {source: q.service_availability(counter, by="service") for source, counter in _COUNTERS.items()}


def _failures_missed(missed_by: str, seen_by: str) -> str:
    """Return PromQL for how much larger the failed share is at the source ``seen_by`` than at ``missed_by``."""
    return f"clamp_min(({_AVAILABILITY[missed_by]}) - ({_AVAILABILITY[seen_by]}), 0)"


def _comparison(title: str, label: str) -> p.Panel:
    scale = p.Scale("percentunit", 4, {0: "red", 0.99: "orange", 1: "text"})
    # Customers need not say their zone, and Grafana would merge a value without the label into every row. So
    # ``label_replace`` gives a missing label the value "unknown".
    columns = {
        source.capitalize(): (
            scale,
            f'label_replace({q.service_availability(counter, by=label)}, "{label}", "unknown", "{label}", "")',
        )
        for source, counter in _COUNTERS.items()
    }
    description = "Present availability. A dash means that this vantage has no requests there."
    return p.value_table(title, description, (label,), columns, (label.capitalize(),))


BOARD = board(
    "three-vantages", "Three vantages", "A service as canaries, customers and its servers count it, and where they disagree.",
    [
        *(p.single_stat(source.capitalize(), f"Present availability of single requests, as {source} count it.", p.AVAILABILITY, availability) for source, availability in _AVAILABILITY.items()),
        p.single_stat(
            "Customers, after retries", "Present availability of whole SDK calls.",
            p.AVAILABILITY, q.service_availability("customer_calls_total", by="service"),
        ),
    ],
    [
        p.graph("Availability", "A vantage without requests has no line.", p.AVAILABILITY, _AVAILABILITY),
        p.graph(
            "Latency, p99", "Clients also wait for DNS, TCP, TLS and the network.",
            p.SECONDS, _LATENCIES,
        ),
        p.graph(
            "Requests", "The sample sizes. With few requests, vantages differ by chance.",
            p.RATE, {source: q.service_rate(counter, q.VALID, by="service") for source, counter in _COUNTERS.items()},
        ),
    ],
    "Where they disagree",
    [
        p.graph(
            "Failures that servers do not see", "The clients' failed share minus the servers'. Look at DNS, certificates and the network.",
            p.FAILURE_RATIO, {source: _failures_missed("servers", source) for source in ("canaries", "customers")},
        ),
        p.graph(
            "Failures that canaries do not see", "The others' failed share minus the canaries'. Look for a route or table without a check. Servers also count the extra probes that confirm a failure.",
            p.FAILURE_RATIO, {source: _failures_missed("canaries", source) for source in ("customers", "servers")},
        ),
    ],
    [_comparison("By table or route", "table"), _comparison("By the observer's zone", "zone")],
    variable="service",
)  # fmt: skip
