"""The Grafana dashboard *Service*, which compares one service with its objective and shows where it fails (pure)."""

from grafana_foundation_sdk.models.common import GraphDrawStyle, VisibilityMode

from dashboards.boards import panels as p
from dashboards.boards import queries as q
from dashboards.boards.board import board
from dashboards.boards.services import service_stats

_STATS = service_stats(q.SERVICE)
_DESCRIPTIONS = {
    "State": "The state that the console shows.",
    "Since": "When this state began.",
    "Last 30 days": "good / (good + bad), rounded down.",
    "Objective": "The promised availability.",
    "Budget left": "The part of the error budget of 30 days that is left.",
    "Budget gone": "When the budget is spent if failures go on as in the last hour.",
}
_ATTEMPTS, _DURATIONS = "canary_probe_attempts_total", "canary_probe_duration_seconds"
_DAY = q.select("cfa_service_availability_ratio", q.SERVICE, 'window="1d"')

BOARD = board(
    "service", "Service", "One service against its objective, and where it fails.",
    [p.single_stat(title, description, *_STATS[title]) for title, description in _DESCRIPTIONS.items()],
    [
        p.graph(
            "Availability", "Rolling five minutes.",
            p.AVAILABILITY, {"availability": _STATS["Last 5 minutes"][1], "objective": _STATS["Objective"][1]},
        ),
        p.graph(
            "Latency", "Good answers to canaries, estimated from histogram buckets.",
            p.SECONDS, {"p50": q.service_latency(_DURATIONS, 0.5), "p99": q.service_latency(_DURATIONS, 0.99)},
        ),
    ],
    "Where it fails",
    [
        p.graph(
            "Availability by check or endpoint", "If one line falls, look at that route, name or certificate.",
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
            "Availability by location", "If one line falls, look at the network from there. A location without probes has no line.",
            p.AVAILABILITY, {"{{zone}}": q.service_availability(_ATTEMPTS, by="zone")},
        ),
        *(
            p.graph(
                f"Latency by location, {name}", "Successful probes, estimated from histogram buckets.",
                p.SECONDS, {"{{zone}}": q.service_latency(_DURATIONS, quantile, by="zone")},
            )
            for name, quantile in (("median", 0.5), ("p99", 0.99))
        ),
    ],
    "Incidents and budget",
    [
        p.value_table(
            "Open incidents", "The console has the culprit and the evidence of each.",
            ("incident", "severity"), {"First failure": (p.MOMENT, f"min without (service) ({q.incidents(q.SERVICE)})")}, ("Severity",),
        ).height(4),
    ],
    [
        p.graph(
            "Burn rate", "At 1 the budget lasts exactly 30 days. At 14.4 an hour costs 2 % of it.",
            p.BURN, {"1h": f"max({q.engine('cfa_service_burn_rate', q.SERVICE)})"},
        ),
        p.graph(
            "Failed share by day", "As far back as Prometheus keeps data. Today's bar covers 24 hours. A day without a dot is unknown.",
            p.FAILURE_RATIO, {"failed": f"1 - min(last_over_time({_DAY}[1d] offset -1d))"},
        ).time_from("90d").interval("1d").draw_style(GraphDrawStyle.BARS).bar_max_width(4).fill_opacity(100).show_points(VisibilityMode.ALWAYS),
    ],
    variable="service",
)  # fmt: skip
