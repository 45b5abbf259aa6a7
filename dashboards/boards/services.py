"""The Grafana dashboard *Services*, an overview of which services are failing, since when and how badly (pure)."""

from dashboards.boards import panels as p
from dashboards.boards import queries as q
from dashboards.boards.board import board


def service_stats(*matchers: str) -> dict[str, tuple[p.Scale, str]]:
    """Return the scale and query of each main service statistic, by heading. Across regions the worst value is used."""

    def worst(metric: str, *more: str, end: str = "min") -> str:
        return f"{end} by (service) ({q.engine(metric, *matchers, *more)})"

    budget = worst("cfa_service_full_budget_remaining_ratio")
    return {
        "State": (p.STATE, q.service_state(*matchers)),
        "Since": (p.MOMENT, f"1000 * {worst('cfa_service_state_since_timestamp_seconds', end='max')}"),
        "Last 5 minutes": (p.AVAILABILITY, q.if_observed(worst("cfa_service_availability_ratio", 'window="5m"'), on="service")),
        "Last 30 days": (p.AVAILABILITY, worst("cfa_service_availability_ratio", 'window="30d"')),
        "Objective": (p.AVAILABILITY, worst("cfa_service_objective_ratio", end="max")),
        "Budget left": (p.BUDGET, q.budget_left(budget)),
        "Budget gone": (
            p.Scale("dateTimeFromNow", colors={0: "red", 1: "orange"}, words={0: "already", q.NONE: "not at this rate"}),
            f"1000 * {worst('cfa_service_full_budget_gone_timestamp_seconds')} or 0 - ({q.if_observed(budget, on='service')} > bool 0)",
        ),
        "Requests": (p.Scale("short"), f"sum by (service) ({q.engine('cfa_service_attempts', *matchers)})"),
    }  # fmt: skip


def _state_count_panel(state: int, description: str) -> p.Panel:
    scale = p.Scale(colors={1: "orange" if state == q.UNKNOWN else p.STATE.colors[state]})
    return p.single_stat(p.STATE.words[state], description, scale, f"sum({q.service_state()} == bool {state})")


_WORST = f"topk(10, max by (service) (max_over_time({q.select('cfa_service_state')}[$__range] @ end())))"
_AVAILABILITY = service_stats()["Last 5 minutes"][1]
_DURATIONS = q.service_rate("canary_probe_duration_seconds_bucket", by="le, service", services=_WORST)

BOARD = board(
    "services", "Services", "What is broken, since when and how badly.",
    [
        _state_count_panel(q.FAILING, "Services with an open page."),
        _state_count_panel(q.DEGRADED, "Services that are slow, have a ticket, or have just begun to fail."),
        _state_count_panel(q.UNKNOWN, "Services without recent results. Look at Canary fleet."),
        _state_count_panel(q.OK, "Services with recent results and no incident."),
    ],
    [
        p.value_table(
            "Services, worst first", "Budget and requests cover 30 days. The forecast uses the last hour's rate. Click a name for details.",
            ("service",), service_stats(), ("-State", "Budget left", "Service"),
        ).height(8),
    ],
    [
        p.graph(
            "Availability", "Rolling five minutes, for the ten services with the worst state in this time range.",
            p.AVAILABILITY, {"{{service}}": f"{_AVAILABILITY} and on (service) {_WORST}"},
        ),
        p.graph(
            "Latency, p99", "Good answers to canaries, for the same ten services.",
            p.SECONDS, {"{{service}}": f"histogram_quantile(0.99, {_DURATIONS})"},
        ).no_value("No data. Does Prometheus have the collector's token?"),
    ],
    [p.timeline("State over time", "The same ten services.", p.STATE, f"{q.service_state()} and on (service) {_WORST}", "{{service}}").height(6)],
)  # fmt: skip
