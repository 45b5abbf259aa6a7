"""The Grafana dashboard *Services*, an overview of which services are failing, since when and how badly (pure)."""

from collections.abc import Callable

from dashboards.boards import panels as p
from dashboards.boards import queries as q
from dashboards.boards.board import board
from dashboards.boards.budgets import GONE, availability, budget_table

_NO_PARTS = "No data. Either no tenants or routes are counted, or their figures have not arrived."
"""The tables are also empty while the alarm engine is down, so this must not read as good news."""


def service_stats(*matchers: str) -> dict[str, tuple[p.Scale, str]]:
    """Return the scale and query of each main service statistic, by heading. Across regions the worst value is used."""
    account = availability(*matchers)
    # This has a value only for services that are measured in time, and none for a store, which is measured in requests.
    # Below, "0 * X + N" is PromQL for the constant N wherever X has a value.
    in_time = q.lowest("cfa_service_uptime_verdict", *matchers)
    none_for_store = f"(0 * {q.lowest('cfa_service_state', *matchers)} + {q.NONE} unless {in_time})"
    store_budget = q.lowest("cfa_service_full_budget_remaining_ratio", *matchers)
    last_day = q.lowest("cfa_service_availability_ratio", *matchers, 'window="1d"')
    return {
        "State": (p.STATE, q.service_state(*matchers)),
        "Since": (p.MOMENT, f"1000 * {q.highest('cfa_service_state_since_timestamp_seconds', *matchers)}"),
        "Uptime": (p.AVAILABILITY, account.attainment),
        "Objective": (p.AVAILABILITY, account.objective),
        "Downtime": (p.DOWNTIME, f"round({q.highest('cfa_service_downtime_seconds', *matchers)}) or {none_for_store}"),
        "Allowed": (p.DOWNTIME, f"round({q.lowest('cfa_service_downtime_allowed_seconds', *matchers)}) or {none_for_store}"),
        "Budget left": (p.BUDGET, q.budget_left(account.left)),
        "Last 24 hours": (p.AVAILABILITY, q.if_observed(last_day, on="service")),
        "Budget gone": (GONE, account.forecast),
        # This is 1 if the uptime is estimated, 0 for any other uptime, and NONE for a store.
        "Based on": (
            p.Scale(words={0: "time", 1: "estimated time", q.NONE: "requests"}),
            f"{q.lowest('cfa_service_uptime_estimated', *matchers)} or 0 * {in_time} or 0 * {store_budget} + {q.NONE}",
        ),
    }  # fmt: skip


def recent_successes(*matchers: str) -> str:
    """Return the share of each service's probes, or else requests, that succeeded in the last five minutes."""
    ratio = q.engine("cfa_service_attempts_good_ratio", *matchers, 'window="5m"')
    return q.if_observed(f"min by (service) ({ratio})", on="service")


def worst_parts(gauge: Callable[[str], str]) -> list[list[p.Panel]]:
    """Return two rows of panels: the worst tenants or routes, and how many have missed their objective.

    ``gauge`` selects a metric of the dashboard's services. Each table has a whole row, because the names of parts need
    the width.
    """

    def worst(metric: str, aggregation: str) -> str:
        return f"{aggregation} by (service, part) ({gauge(metric)})"

    columns = {
        "Uptime": (p.AVAILABILITY, worst("cfa_worst_part_uptime_ratio", "min")),
        "Downtime": (p.DOWNTIME, f"round({worst('cfa_worst_part_downtime_seconds', 'max')})"),
        "Verdict": (p.VERDICT, worst("cfa_worst_part_uptime_verdict", "max")),
    }
    missed = f"max by (service) ({gauge('cfa_service_parts_missed')})"
    computed_at = f"1000 * min by (service) ({gauge('cfa_service_parts_timestamp_seconds')})"
    worst_table = p.value_table(
        "Worst tenants and routes", "A service's ten with the most downtime in 30 days, if it sets `part`. The console lists all.",
        ("service", "part"), columns, ("-Downtime", "Uptime", "Part"), when_empty=_NO_PARTS,
    )  # fmt: skip
    missed_table = p.value_table(
        "Tenants and routes that missed", "How many have missed their objective over 30 days, and when both tables were computed.",
        ("service",), {"Missed": (p.FAULTS, missed), "As of": (p.MOMENT, computed_at)}, ("-Missed", "Service"), when_empty=_NO_PARTS,
    )  # fmt: skip
    return [[worst_table], [missed_table.height(5)]]


def _state_count_panel(state: int, description: str) -> p.Panel:
    scale = p.Scale(colors={1: "orange" if state == q.UNKNOWN else p.STATE.colors[state]})
    count = f"sum({q.in_groups(q.service_state())} == bool {state})"
    return p.single_stat(p.STATE.words[state], description, scale, count)


_WHOLE_RANGE = "[$__range] @ end()"
_WORST_STATES = f"max by (service) (max_over_time({q.select('cfa_service_state')}{_WHOLE_RANGE}))"
_WORST = f"topk(10, {q.in_groups(_WORST_STATES, seen_within=_WHOLE_RANGE)})"
"""The ten services of the chosen groups whose state was worst at any time in the dashboard's range."""
_COLUMNS = {heading: (scale, q.in_groups(query)) for heading, (scale, query) in service_stats().items()}

BOARD = board(
    "services", "Services", "What is broken, since when and how badly.",
    [
        _state_count_panel(q.FAILING, "Services that have paged and still fail."),
        _state_count_panel(q.DEGRADED, "Services that are slow, have a ticket, or have just begun to fail."),
        _state_count_panel(q.UNKNOWN, "Services without recent results. Look at Canary fleet."),
        _state_count_panel(q.OK, "Services with recent results and no incident."),
    ],
    [
        p.value_table(
            "Services, worst first", "Availability in each service's window, which the table below names. A store is measured in requests. Click a name for details.",
            ("service",), _COLUMNS, ("-State", "Budget left", "Service"),
        ).height(8),
    ],
    [budget_table(narrow=q.in_groups)],
    [
        p.graph(
            "Probes that succeeded", "Rolling five minutes, for the ten services with the worst state in this time range.",
            p.AVAILABILITY, {"{{service}}": f"{recent_successes()} and on (service) {_WORST}"},
        ),
        p.graph(
            "Probe latency, p99", "Good answers to canaries, for the same ten services.",
            p.SECONDS, {"{{service}}": q.service_latency("canary_probe_duration_seconds", 0.99, services=_WORST)},
        ).no_value("No data. Does Prometheus have the collector's token?"),
        p.graph(
            "Request latency, p99", "Successful real requests of the same ten services, by the slower of servers and clients.",
            p.SECONDS, {"{{service}}": f"max by (service) ({q.request_latency(0.99)}) and on (service) {_WORST}"},
        ).no_value("Only for real traffic with durations"),
    ],
    [p.timeline("State over time", "The same ten services.", p.STATE, f"{q.service_state()} and on (service) {_WORST}", "{{service}}").height(6)],
    *worst_parts(lambda metric: q.in_groups(q.engine(metric))),
    variable="group",
)  # fmt: skip
