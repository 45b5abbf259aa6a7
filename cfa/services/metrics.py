"""Export each service's state, uptime and budgets as Prometheus metrics (pure).

A ``row`` is one service as the API lists it, and its ``number`` is its index on the board of all services. Only a
database has a *full* budget (:mod:`cfa.services.budget`).
"""

from collections.abc import Iterator, Mapping
from math import ceil

from prometheus_client.core import Metric

from cfa.budgets.availability import span_of
from cfa.services.board import ServiceBoard
from cfa.services.figures import ServiceFigures
from cfa.services.state_rule import STATES
from cfa.services.window_counts import SHOWN_WINDOWS, WINDOW_SECONDS, windows_view
from cfa.statistics.metric_families import chunk_rows, gauge
from cfa.uptime.sources import sources_of
from fivenines_core.wire.api_services import Service
from fivenines_core.wire.categories import LATENCY_BOUNDS_MS
from fivenines_core.wire.latency_limit import buckets_within

_FIELDS = {
    "since": ("cfa_service_state_since_timestamp_seconds", "Unix time at which the current state began"),
    "objective": ("cfa_service_objective_ratio", "The availability objective"),
    "downtime_seconds": ("cfa_service_downtime_seconds", "Downtime in the window, without excused downtime"),
    "most_downtime_seconds": ("cfa_service_most_downtime_seconds", "Downtime in the window, with all unknown time"),
    "downtime_allowed_seconds": ("cfa_service_downtime_allowed_seconds", "Downtime allowed in the window"),
    "downtime_budget_remaining": ("cfa_service_downtime_budget_remaining_ratio", "Fraction left of allowed downtime"),
    "budget_remaining": ("cfa_service_error_budget_remaining_ratio", "Fraction left of the error budget"),
    "budget_failures": ("cfa_service_full_budget_failures", "Failed probes that the objective allows in 30 days"),
    "full_budget_remaining": ("cfa_service_full_budget_remaining_ratio", "Fraction of the 30-day error budget left"),
    "full_budget_gone_at": ("cfa_service_full_budget_gone_timestamp_seconds", "Projected Unix time of its exhaustion"),
    "pending_seconds": ("cfa_service_pending_seconds", "Downtime of a service that is down and has not paged yet"),
    "burn_rate": ("cfa_service_burn_rate", "Downtime of the last hour divided by the allowed downtime"),
    "budget_gone_at": ("cfa_service_budget_gone_timestamp_seconds", "Projected end of the error budget, Unix time"),
}
"""The fields of a service that are exported as they are, each with its metric's name and help text."""
_LATENCY_FIELDS = {
    "objective": ("cfa_service_latency_objective_ratio", "Share of successes that must arrive within the limit"),
    "attainment": ("cfa_service_latency_attainment_ratio", "Share of the window's successes that did"),
    "remaining": ("cfa_service_latency_budget_remaining_ratio", "Fraction left of the allowed slow responses"),
    "burn_rate": ("cfa_service_latency_burn_rate", "Slow share of the last hour divided by the allowed share"),
    "gone_at": ("cfa_service_latency_budget_gone_timestamp_seconds", "Projected end of the latency budget, Unix time"),
}
_BURN_RATES = {"availability": "cfa_service_window_burn_rate", "latency": "cfa_service_latency_window_burn_rate"}
VERDICTS = {"met": 0, None: 1, "not_enough_watched": 1, "missed": 2}
"""The metric's value for each verdict on whether the uptime meets the objective. None means no verdict."""
_JOB_FIELDS = {
    "last_ping_at": ("cfa_job_last_ping_timestamp_seconds", "Unix time of the job's latest ping of any kind"),
    "last_success_at": ("cfa_job_last_success_timestamp_seconds", "Unix time of the job's latest successful run"),
    "next_due_at": ("cfa_job_next_due_timestamp_seconds", "Unix time at which the job's next ping is due"),
    "last_run_seconds": ("cfa_job_last_run_seconds", "Time from the start of the job's latest run to its end"),
}


def service_metrics(board: ServiceBoard, blips: Mapping[str, int]) -> Iterator[Metric]:
    """Yield the metrics of all services, for one chunk of services at a time.

    A value that is None is left out of its metric. ``blips`` holds each service's number of blips in the last 30 days.
    """
    # ``gauge`` takes the metric's name, its help text, its values by label, and the names of those labels.
    yield gauge("cfa_services", "Services by state", board.count_by_state(board.order), "state")
    for numbers in chunk_rows(board.order):
        rows = {number: board.row(number) for number in numbers}
        services = list(rows.values())
        yield from _state_metrics(services)
        with_uptime = {number: row for number, row in rows.items() if row.has_uptime}
        uptimes = {number: _uptimes(board.figures(number)) for number in with_uptime}
        yield from _uptime_metrics(with_uptime, uptimes)
        yield from _account_metrics([row for row in services if row.accounts])
        yield from _source_metrics(board, services)
        yield from _job_metrics(services)
        yield from _paging_metrics(services, blips)
        yield from _count_metrics(board, rows, uptimes)
        yield _slow_bucket_metric(services)
        yield from _incident_metrics(services)


def _state_metrics(services: list[Service]) -> Iterator[Metric]:
    states = {row.name: STATES.index(row.state) for row in services}
    yield gauge("cfa_service_state", "0 ok, 1 maintenance, 2 unknown, 3 degraded, 4 failing", states, "service")
    groups = {(row.name, row.group): 1 for row in services if row.group}
    yield gauge("cfa_service_group_info", "1 for a service that is in a group", groups, "service", "group")
    for field, (metric, text) in _FIELDS.items():
        yield gauge(metric, text, {row.name: getattr(row, field) for row in services}, "service")


def _account_metrics(services: list[Service]) -> Iterator[Metric]:
    windows = {(row.name, row.window): 1 for row in services}
    yield gauge("cfa_service_budget_window_info", "1 for the window of its budgets", windows, "service", "window")
    attained = {row.name: row.availability for row in services}
    yield gauge("cfa_service_attainment_ratio", "Availability in the window of its budgets", attained, "service")
    of_latency = {row.name: row.accounts["latency"] for row in services if "latency" in row.accounts}
    for field, (metric, text) in _LATENCY_FIELDS.items():
        yield gauge(metric, text, {name: getattr(account, field) for name, account in of_latency.items()}, "service")
    of_availability = {row.name: row.accounts["availability"] for row in services}
    for objective, accounts in (("availability", of_availability), ("latency", of_latency)):
        rates = {(name, window): rate for name, each in accounts.items() for window, rate in each.burn_rates.items()}
        yield gauge(_BURN_RATES[objective], f"Burn rate of {objective} in the window", rates, "service", "window")


def _uptimes(figures: ServiceFigures) -> dict[str, float | None]:
    """Return a service's uptime in each of the shown windows."""
    return {window: figures.of_last(WINDOW_SECONDS[index]).uptime for window, index in SHOWN_WINDOWS.items()}


def _uptime_metrics(rows: Mapping[int, Service], uptimes: Mapping[int, Mapping[str, float | None]]) -> Iterator[Metric]:
    ratios = {(row.name, window): uptimes[number][window] for number, row in rows.items() for window in ("30d", "1d")}
    yield gauge("cfa_service_uptime_ratio", "1 - downtime / watched time in the window", ratios, "service", "window")
    verdicts = {row.name: VERDICTS[row.uptime_verdict] for row in rows.values()}
    yield gauge("cfa_service_uptime_verdict", "In the window: 0 met, 1 undecided, 2 missed", verdicts, "service")
    estimated = {row.name: 1 for row in rows.values() if row.uptime_estimated}
    yield gauge("cfa_service_uptime_estimated", "Present if a part of the window is estimated", estimated, "service")


def _source_metrics(board: ServiceBoard, services: list[Service]) -> Iterator[Metric]:
    end = ceil(board.at)
    ratios = {}
    attained = {}
    for row in services:
        for source in sources_of(board.calculator, row.name):
            attained[row.name, source.name] = source.between(*span_of(board.calculator, row.name)).uptime
            for window, index in SHOWN_WINDOWS.items():
                ratios[row.name, source.name, window] = source.between(end - WINDOW_SECONDS[index], end).uptime
    labels = ("service", "source")
    text = "Uptime by checks, servers or clients alone"
    yield gauge("cfa_service_source_uptime_ratio", text, ratios, *labels, "window")
    yield gauge("cfa_service_source_attainment_ratio", f"{text}, in the window of its budgets", attained, *labels)


def _job_metrics(services: list[Service]) -> Iterator[Metric]:
    for field, (metric, text) in _JOB_FIELDS.items():
        yield gauge(metric, text, {row.name: getattr(row.job, field) for row in services if row.job}, "service")


def _paging_metrics(services: list[Service], blips: Mapping[str, int]) -> Iterator[Metric]:
    # Only a service with checks has a wait before it pages, and so a reason for that wait.
    with_checks = [row for row in services if row.page_after_reason]
    waits = {(row.name, row.page_after_reason): row.page_after_seconds for row in with_checks}
    yield gauge("cfa_service_page_after_seconds", "Downtime after which the service pages", waits, "service", "reason")
    blip_counts = {row.name: blips.get(row.name, 0) for row in with_checks}
    yield gauge("cfa_service_blips", "Blips of the last 30 days", blip_counts, "service")


def _count_metrics(
    board: ServiceBoard, rows: Mapping[int, Service], uptimes: Mapping[int, Mapping[str, float | None]]
) -> Iterator[Metric]:
    availability = {}
    good_shares = {}
    attempts = {}
    for number, row in rows.items():
        # ``board.counts.shown`` holds the good and bad attempts by window of time, and then by service.
        counts_by_window = windows_view(board.counts.shown[:, number])
        for window, counts in counts_by_window.items():
            good_shares[row.name, window] = counts.availability
            availability[row.name, window] = uptimes[number][window] if row.has_uptime else counts.availability
        attempts[row.name, "good"] = row.good
        attempts[row.name, "bad"] = row.bad
    labels = ("service", "window")
    yield gauge("cfa_service_availability_ratio", "Uptime, or a database's share of successes", availability, *labels)
    yield gauge("cfa_service_attempts_good_ratio", "good / (good + bad) in the window", good_shares, *labels)
    yield gauge("cfa_service_attempts", "Attempts of the last 30 days", attempts, "service", "result")
    limits = {row.name: row.slow_ms / 1000 for row in rows.values() if row.slow_ms is not None}
    yield gauge("cfa_service_slow_limit_seconds", "Latency above which a response is slow", limits, "service")


def _slow_bucket_metric(services: list[Service]) -> Metric:
    """Say which bucket ends at a service's limit. The collector's histograms label it with its standard bound."""
    buckets = {}
    for row in services:
        if row.slow_ms and row.slow_ms not in LATENCY_BOUNDS_MS:
            bound_ms = LATENCY_BOUNDS_MS[buckets_within(row.slow_ms) - 1]
            buckets[row.name, f"{bound_ms / 1000:g}", f"{row.slow_ms / 1000:g}"] = 1
    labels = ("service", "bound", "limit")
    return gauge("cfa_service_slow_bucket_info", "1 for the bucket that ends at the latency limit", buckets, *labels)


def _incident_metrics(services: list[Service]) -> Iterator[Metric]:
    starts = {
        (row.name, incident.id, incident.severity): incident.first_failure_at
        for row in services
        for incident in row.incidents
    }
    labels = ("service", "incident", "severity")
    yield gauge(
        "cfa_service_incident_start_timestamp_seconds", "Unix time of an open incident's first failure", starts, *labels
    )
