"""The Grafana dashboard *Service*, which compares one service with its objectives and shows where it fails (pure)."""

from grafana_foundation_sdk.models.common import GraphDrawStyle, VisibilityMode

from dashboards.boards import panels as p
from dashboards.boards import queries as q
from dashboards.boards.board import board
from dashboards.boards.budgets import availability, budget_table, latency
from dashboards.boards.services import recent_successes, service_stats, worst_parts
from fivenines_core.model.formatting import WHAT_IT_SEES

_ACCOUNTS = {"availability": availability(q.SERVICE), "latency": latency(q.SERVICE)}
_STATS = service_stats(q.SERVICE)
_QUERIES = {title: query for title, (_scale, query) in _STATS.items()}
_DESCRIPTIONS = {
    "State": "The state that the console shows.",
    "Since": "When this state began.",
    "Uptime": "1 − downtime ÷ watched time in the service's window, rounded down. For a store, the requests that succeeded.",
    "Objective": "The promised uptime.",
    "Based on": "Time without a record of outages is estimated from probe counts. A store is measured in requests.",
    "Downtime": "The outages in the window, without planned work.",
    "Allowed": "The downtime that the objective allows in the window.",
    "Budget left": "The part of the budget for availability that is left.",
}
_TILES = [p.single_stat(title, description, *_STATS[title]) for title, description in _DESCRIPTIONS.items()]
_ATTEMPTS, _DURATIONS = "canary_probe_attempts_total", "canary_probe_duration_seconds"
_COUNTERS = {"checks": _ATTEMPTS, "servers": "server_requests_total", "clients": "customer_attempts_total"}
_DAY = 'window="1d"'
# A day's bar is drawn at the start of that day, but the metrics cover the 24 hours before each sample. So `offset -1d`
# looks one day ahead, to take the day's last sample.
_DAY_UPTIME, _DAY_REQUESTS = (
    f"min(last_over_time({q.select(metric, q.SERVICE, _DAY)}[1d] offset -1d))"
    for metric in ("cfa_service_uptime_ratio", "cfa_service_availability_ratio")
)
# This has a value only for a service that is measured in time, and none for a store, which is measured in requests.
_IN_TIME = f"min(last_over_time({q.select('cfa_service_uptime_verdict', q.SERVICE)}[2d] @ end()))"


def _of_source(metric: str, source: str, *matchers: str) -> str:
    return q.lowest(metric, q.SERVICE, f'source="{source}"', *matchers)


BOARD = board(
    "service", "Service", "One service against its objectives, and where it fails.",
    _TILES[:4],
    _TILES[4:],
    [budget_table(q.SERVICE).height(4)],
    [
        p.graph(
            "Budget burn-down", "What was left of each budget at each moment. Below zero it is overspent.",
            p.BURN_DOWN, {name: account.left for name, account in _ACCOUNTS.items()},
        ),
        p.graph(
            "Burn rate", "Rolling hour. At 1 a budget lasts exactly its window.",
            p.BURN, {name: account.burn_rate for name, account in _ACCOUNTS.items()},
        ),
    ],
    [
        p.graph(
            "Request rate", "Good and failed requests, as each source counts them. A source that has counted none has no line.",
            p.RATE, {source: q.service_rate(counter, q.VALID, by="service") for source, counter in _COUNTERS.items()},
        ),
        p.graph(
            "Request latency", "Successful real requests, estimated from histogram buckets. Servers may also count the checks' probes.",
            p.SECONDS, {
                "{{source}}, p99": q.request_latency(0.99, q.SERVICE),
                "{{source}}, p50": q.request_latency(0.5, q.SERVICE),
                "limit": q.lowest("cfa_service_slow_limit_seconds", q.SERVICE),
            },
        ).no_value("Only for real traffic with durations"),
    ],
    [
        p.graph("Probes that succeeded", "Rolling five minutes.", p.AVAILABILITY, {"success": recent_successes(q.SERVICE)}),
        p.graph(
            "Probe latency", "Good answers to canaries, estimated from histogram buckets.",
            p.SECONDS, {"p50": q.service_latency(_DURATIONS, 0.5), "p99": q.service_latency(_DURATIONS, 0.99)},
        ),
    ],
    "Checks, servers and clients",
    [
        p.single_stat(
            source.capitalize(), f"Uptime in the service's window by this source alone: {sees}. Only for a service with real traffic.",
            p.AVAILABILITY, _of_source("cfa_service_source_attainment_ratio", source),
        )
        for source, sees in WHAT_IT_SEES.items()
    ],
    [
        p.graph(
            "Uptime by source", "Rolling five minutes. If only the clients' line falls, look between them and the servers.",
            p.AVAILABILITY, {source: _of_source("cfa_service_source_uptime_ratio", source, 'window="5m"') for source in WHAT_IT_SEES},
        ).no_value("Only for a service with real traffic"),
    ],
    "Tenants and routes",
    *worst_parts(lambda metric: q.engine(metric, q.SERVICE)),
    "Where it fails",
    [
        p.graph(
            "Successes by check or endpoint", "If one line falls, look at that route, name or certificate.",
            p.AVAILABILITY, {"{{endpoint}}": q.service_availability(_ATTEMPTS, by="endpoint")},
        ),
        p.graph(
            "Failed probes", "What the canaries got in place of a good answer.",
            p.RATE, {"{{outcome}}": q.service_rate(_ATTEMPTS, q.FAILED, by="outcome")},
        ),
    ],
    "By location",
    [
        p.graph(
            "Successes by location", "If one line falls, look at the network from there. A location without probes has no line.",
            p.AVAILABILITY, {"{{zone}}": q.service_availability(_ATTEMPTS, by="zone")},
        ),
        *(
            p.graph(
                f"Probe latency by location, {name}", "Successful probes, estimated from histogram buckets.",
                p.SECONDS, {"{{zone}}": q.service_latency(_DURATIONS, quantile, by="zone")},
            )
            for name, quantile in (("median", 0.5), ("p99", 0.99))
        ),
    ],
    "Incidents and history",
    [
        p.value_table(
            "Open incidents", "The console has the cause and the evidence of each.",
            ("incident", "severity"), {"First failure": (p.MOMENT, f"min without (service) ({q.incidents(q.SERVICE)})")}, ("Severity",),
        ).height(4),
    ],
    [
        p.graph(
            "Uptime over time", "Rolling 24 hours, and the service's window. Below the objective, the budget is spent too fast.",
            p.AVAILABILITY, {"24 hours": _QUERIES["Last 24 hours"], "window": _QUERIES["Uptime"], "objective": _QUERIES["Objective"]},
        ),
        p.graph(
            "Failed share by day", "The share of time that was down, or of a store's requests that failed. Today's bar covers 24 hours. A day without a dot is unknown.",
            p.FAILURE_RATIO, {"failed": f"1 - ({_DAY_UPTIME} or ({_DAY_REQUESTS} unless {_IN_TIME}))"},
        ).time_from("90d").interval("1d").draw_style(GraphDrawStyle.BARS).bar_max_width(4).fill_opacity(100).show_points(VisibilityMode.ALWAYS),
    ],
    variable="service",
)  # fmt: skip
