"""Build the bodies of ``GET /v1/status`` and ``GET /v1/availability`` from the evaluator's state (pure).

Availability is reported per scope: a region, a zone, a service and so on. In the arrays of counts, ``node`` is the
index of a scope, and ``side`` selects reads or writes. A scope's ``family`` is its kind, such as ``zone``. The array
``sums`` is indexed by rolling window, node, side and outcome (``GOOD``, ``BAD`` or ``EXCLUDED``).
"""

from collections.abc import Sequence
from functools import partial
from typing import NamedTuple

import msgspec
import numpy as np
from msgspec.structs import asdict, replace
from numpy.typing import NDArray

from cfa.config.policy import BLIND_SECONDS, KINDS, WINDOWS
from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import Incident
from cfa.statistics.cube import SIDES, scope_of
from cfa.statistics.current_cells import current_cells
from cfa.statistics.intake import CanaryStatistics
from cfa.statistics.objective import availability, budget_remaining, burn_rate, jeffreys_interval, verdict
from cfa.statistics.outage import WINDOWS_UP_TO_DAY, seconds_to_detect, to_json_seconds
from cfa.statistics.windows import BAD, EXCLUDED, GOOD, Counts
from fivenines_core.wire.api_monitoring import MuteSettings, Target, UntrustedHost
from fivenines_core.wire.api_status import Availability, Cell, Month, Status, Window
from fivenines_core.wire.scope import Scope
from fivenines_core.wire.series import ScrapeState

SHOWN_FAMILIES = (
    "region",
    "service",
    "zone",
    "zone_service",
    "endpoint",
    "zone_endpoint",
    "operation",
    "table",
    "partition",
)
"""The kinds of scope that are shown. Addresses, storage nodes and canary hosts are counted only to locate failures."""
LONGEST_WINDOW = -1
"""The index of the longest rolling window, which is the last."""


class StatusOverview(NamedTuple):
    """The fields of the status that need no counting."""

    state: str
    data_age_seconds: float | None
    targets: list[Target]


# --- The status ---


def status_view(
    evaluator: Evaluator, at: float, limit: int | None = None, counter_incidents: Sequence[Incident] = ()
) -> Status:
    """Return what the evaluator knows of the status, with up to ``limit`` scopes of each kind.

    ``counter_incidents`` are the open incidents of the counter pipeline, a separate loop that evaluates the request
    counters of many DynamoDB tables.
    """
    config = evaluator.config
    matrix = evaluator.statistics.matrix
    latest = max(at, evaluator.at)
    allowed_failure_ratio = evaluator.statistics.objective.allowed()
    cells = matrix.view(latest, allowed_failure_ratio)
    tables_slow_to_detect = evaluator.counters.slow_to_detect() if evaluator.counters else []
    own_open_count = sum(incident.state == "open" for incident in evaluator.incidents())
    overview = overview_of(evaluator, at, counter_incidents)
    return Status(
        at=at,
        region=config.region,
        time_zone=config.inventory.time_zone,
        objective=config.objectives.default,
        # ``matrix_cells`` is how many cells must respond. If it is 0, any one cell is enough.
        ready=matrix.responding_cells >= max(1, config.matrix_cells),
        cells_answered=matrix.responding_cells,
        cells_expected=config.matrix_cells or len(matrix.cells),
        state=overview.state,
        data_age_seconds=overview.data_age_seconds,
        targets=overview.targets,
        matrix=msgspec.convert(current_cells(cells, config), list[Cell]),
        availability=availability_view(evaluator, at, limit),
        seen_late=msgspec.convert(tables_slow_to_detect, list[Availability]),
        untrusted=untrusted_hosts(evaluator),  # the API's name for them
        incidents_open=own_open_count + len(counter_incidents),
        false_pages_per_year=config.false_pages_per_year,
        mutes=active_mutes(evaluator, latest),
    )


def overview_of(evaluator: Evaluator, at: float, counter_incidents: Sequence[Incident] = ()) -> StatusOverview:
    """Return the alarm state, the age of the canaries' newest result, and the state of each scraped server."""
    age = None if evaluator.canary_at is None else max(0.0, at - evaluator.canary_at)
    has_recent_results = age is not None and age <= BLIND_SECONDS
    if evaluator.config.inventory.expects_results and not has_recent_results:
        state = "INSUFFICIENT_DATA"
    elif _is_alarm(evaluator, counter_incidents):
        state = "ALARM"
    else:
        state = "OK"
    targets = [target for _, each in sorted(evaluator.servers.targets.items()) for target in _servers_of(each)]
    return StatusOverview(state, age, targets)


def _servers_of(state: ScrapeState) -> list[Target]:
    """Return a scraped target, or each of its servers if its host name has several."""
    target = partial(Target, zone=state.zone, role=state.role, at=state.at)
    if len(state.servers) <= 1:
        return [target(target=state.target, up=state.up, detail=state.detail)]
    return [
        target(target=f"{state.target} at {server.address}", up=not server.problem, detail=server.problem)
        for server in state.servers
    ]


def _is_alarm(evaluator: Evaluator, counter_incidents: Sequence[Incident]) -> bool:
    """Return whether tables, checks or jobs have an open alert, or any other incident is open as a page.

    Pages about the engine itself do not count, and neither does the ticket for a service's long-standing errors.
    """
    has_failing_tables = evaluator.store_probes and evaluator.store_probes.alerts.open
    has_failing_services = any(
        each.state == "open" and not (each.is_about_standing_errors or each.is_about_slow_service)
        for each in evaluator.alerts.groups.last_reported()
    )
    if has_failing_tables or has_failing_services or evaluator.jobs.open:
        return True
    return any(
        incident.state == "open" and incident.severity == "page" and not incident.is_internal
        for incident in (*counter_incidents, *evaluator.incidents())
    )


def untrusted_hosts(evaluator: Evaluator) -> list[UntrustedHost]:
    """Return the canary hosts whose results are not used."""
    return msgspec.convert(evaluator.observers.view(), list[UntrustedHost])


def active_mutes(evaluator: Evaluator, at: float) -> list[MuteSettings]:
    """Return the silences and maintenance windows that are in force."""
    return msgspec.convert(evaluator.triage.active_mutes(at), list[MuteSettings], from_attributes=True)


# --- Availability ---


def availability_view(evaluator: Evaluator, at: float, limit: int | None = None) -> list[Availability]:
    """Return a read row and a write row for each observed scope, with its rolling windows and the UTC month so far.

    ``limit`` caps the number of scopes of each kind.
    """
    statistics = evaluator.statistics
    latest = max(at, evaluator.at)
    statistics.windows.advance(latest)  # drops the counts that have left their windows by now
    sums = statistics.windows.sums
    nodes = _shown_nodes(statistics, limit)
    months, is_month_whole = statistics.windows.month_to_date(latest, nodes)
    detection_seconds = _detection_seconds(sums)

    rows = []
    for node, month_counts in zip(nodes, months, strict=True):
        family, _ = statistics.cube.nodes[node]
        allowed = statistics.allowed(node)  # the failure ratio that this scope's objective allows
        for side, side_name in enumerate(SIDES):
            if not sums[LONGEST_WINDOW, node, side].any():
                continue
            windows = {name: _window(sums[index, node, side], allowed) for index, (name, _) in enumerate(WINDOWS)}
            month = _window(month_counts[side], allowed)
            min_outage_seconds = KINDS[family].sustained_seconds  # a shorter failure of such a scope does not page
            seen_after_seconds = max(detection_seconds[node, side], min_outage_seconds)
            row = Availability(
                scope=scope_of(statistics.cube.nodes[node]),
                side=side_name,
                windows=windows,
                month=Month(**asdict(month), whole=is_month_whole),
                outage_seen_after_seconds=to_json_seconds(seen_after_seconds),
            )
            rows.append(row)
    return rows


def _shown_nodes(statistics: CanaryStatistics, limit: int | None) -> list[int]:
    """Return the scopes that have any counts, by kind and then by name, with up to ``limit`` of each kind."""
    scopes = statistics.cube.nodes
    has_counts = statistics.windows.sums[LONGEST_WINDOW].any(axis=(1, 2))  # by node, for any side and outcome
    by_family: dict[str, list[int]] = {family: [] for family in SHOWN_FAMILIES}
    for node, (family, _) in enumerate(scopes):
        if family in by_family and has_counts[node]:
            by_family[family].append(node)
    shown = []
    for nodes in by_family.values():
        by_name = sorted(nodes, key=scopes.__getitem__)
        shown += by_name[:limit]
    return shown


def _detection_seconds(sums: Counts) -> NDArray[np.float64]:
    """Estimate how soon an outage would be noticed, by node and side."""
    attempts = sums[:WINDOWS_UP_TO_DAY, ..., [GOOD, BAD]].sum(axis=-1)
    failures_needed = 1  # after one failed probe, the canaries retry at once
    # ``seconds_to_detect`` takes a row for each window, so node and side are flattened into columns and back.
    seconds = seconds_to_detect(attempts.reshape(WINDOWS_UP_TO_DAY, -1), failures_needed)
    return seconds.reshape(-1, len(SIDES))


def _window(counts: Counts, allowed: float) -> Window:
    """Return counts with the figures derived from them. ``allowed`` is the failure ratio that the objective allows."""
    # Retracted results are subtracted from the counts, which must never be shown as negative.
    good = max(0, int(counts[GOOD]))
    bad = max(0, int(counts[BAD]))
    # The bounds of a confidence interval for the failure ratio.
    fewest_failing, most_failing = jeffreys_interval(bad, good + bad) if good + bad else (None, None)
    return Window(
        good=good,
        bad=bad,
        excluded=int(counts[EXCLUDED]),
        availability=availability(good, bad),
        availability_low=None if most_failing is None else 1 - most_failing,
        availability_high=None if fewest_failing is None else 1 - fewest_failing,
        burn_rate=burn_rate(good, bad, allowed),
        budget_remaining=budget_remaining(good, bad, allowed),
        verdict=str(verdict(good, bad, allowed)),
    )


def filter_by_kind(rows: list[Availability], kind: str) -> list[Availability]:
    """Return the availability rows with one kind of scope, such as ``zone_endpoint``, or ``zone×endpoint``."""
    wanted_scope_keys = set(kind.replace("×", "_").split("_"))
    return [row for row in (*rows, *as_resources(rows)) if set(row.scope) == wanted_scope_keys]


def as_resources(rows: list[Availability]) -> list[Availability]:
    """Return copies of the service rows with the scope key ``table``, for queries and alerts that use that name."""
    return [replace(row, scope=Scope(resource=row.scope.service)) for row in rows if set(row.scope) == {"service"}]
