"""Build the details of an incident about failing tables: summary text, statistics and affected tables (pure).

The input is an alert, which lists the failing rows. A row is one table's reads or writes, and ``row // 2`` is the
table's index. The alert's vantage says who counted the requests: clients or servers.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from math import log

import numpy as np

from cfa.detectors.counters.alert import CounterAlert
from cfa.detectors.counters.counter_set import SERVICE_ROWS, CounterSet
from cfa.detectors.counters.policy import MAX_TABLES_NAMED, SEGMENTS
from cfa.detectors.counters.rowsets import sides
from cfa.detectors.counters.table_index import VANTAGES
from cfa.incidents.incident import Incident, once_in_years
from cfa.incidents.lifecycle import IncidentDetails
from cfa.incidents.source import DetectorKind
from cfa.statistics.count_evidence import Rows
from cfa.statistics.cube import SIDES
from cfa.statistics.objective import jeffreys_interval
from fivenines_core.model.formatting import percent, time_of_day
from fivenines_core.model.subject import service_of
from fivenines_core.wire.incident import (
    BlastRadius,
    FailureExample,
    Finding,
    IncidentEvidence,
    IncidentObservers,
    RecoveryEvidence,
    ServerAssessment,
    Side,
)
from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.observation import Vantage

VANTAGE_LABELS = {Vantage.CUSTOMER: "customers", Vantage.SERVER: "servers"}


@dataclass(frozen=True, slots=True, kw_only=True)
class AlertContext:
    """Details about an alert beyond its counts.

    ``hosts`` are the hosts that report the failures. ``finding`` is the incident's diagnosis, and ``text`` is appended
    to its summary. If ``ticket`` is not empty, the alert may only open a ticket, not page, and ``ticket`` is the
    reason.
    """

    hosts: tuple[str, ...]
    finding: Finding = "unknown"
    text: str = ""
    ticket: str = ""
    limit_ms: float | None = None
    """The latency limit for an alert about slow responses; None for one about failed requests."""
    examples: tuple[FailureExample, ...] = ()


def default_context(alert: CounterAlert) -> AlertContext:
    """Return the context for an alert of which only the counts are known."""
    return AlertContext(hosts=(VANTAGE_LABELS[VANTAGES[alert.vantage]],))


def is_from_bulk_counters(incident: Incident) -> bool:
    """Return whether an incident came from the bulk counter feed.

    That feed has no host names, so such an incident lists just "customers" or "servers" as its host.
    """
    return incident.evidence.hosts in [(label,) for label in VANTAGE_LABELS.values()]


def details_of(alert: CounterAlert, counter_set: CounterSet, context: AlertContext) -> IncidentDetails:
    """Return the incident's current details."""
    vantage = VANTAGES[alert.vantage]
    low, high = jeffreys_interval(alert.bad, alert.attempts) if alert.attempts else (0.0, 0.0)
    is_server = vantage is Vantage.SERVER
    side: Side = "both" if alert.is_seen_by_both(counter_set) else "server" if is_server else "client"
    counts_text = f"{alert.bad:,} of {alert.attempts:,} requests failed" if is_server else "requests failed too"
    details = IncidentDetails(
        source=DetectorKind.COUNTERS,
        scope=alert.scope,
        category="availability" if context.limit_ms is None else "latency",
        finding=context.finding,
        operations=tuple(SIDES[side] for side in sides(alert.rows)) or SIDES,
        side=side,
        first_failure_at=alert.since,
        summary="; ".join(
            filter(None, (_build_summary(alert, counter_set, context, f"{percent(low)}–{percent(high)}"), context.text))
        ),
        evidence=IncidentEvidence(
            failures=alert.bad,
            attempts=alert.attempts,
            share=alert.failure_ratio,
            share_low=low,
            share_high=high,
            log_evidence=alert.log_m,
            log_threshold=alert.log_a,
            hosts=context.hosts,
            budget_burned=alert.burned_fraction(counter_set),
            # Across all rows, chance reaches the threshold (log_e = 0) about false_pages times a year.
            would_happen_once_in_years=once_in_years(alert.log_e - log(counter_set.false_pages)),
        ),
        witnesses=IncidentObservers(bad=context.hosts),
        servers=ServerAssessment(verdict="bad", detail=f"by their own count {counts_text}")
        if side != "client"
        else ServerAssessment(),
        blast_radius=BlastRadius(
            # The operation "check" tells readers of the incident that the names in ``tables`` belong to services.
            operations=("check",) if service_of(counter_set.table_index.tables[int(alert.rows[0]) // 2]) else (),
            tables=_worst_tables(alert, counter_set),
            share_of_region=_traffic_fraction(alert, counter_set, range(len(SIDES))),
            share_of_operations=_traffic_fraction(alert, counter_set, sides(alert.rows)),
        ),
        children=tuple(alert.children),
        slow_ms=context.limit_ms,
        examples=context.examples,
    )
    is_closed = alert.over_at != NEVER
    if is_closed and alert.calm_since is not None and counter_set.is_part[alert.rows].any():
        # A service's all-clear says how long it was affected, without the time that it took to be sure of the end.
        details["recovery"] = RecoveryEvidence(
            last_failure_at=alert.calm_since,
            quiet_seconds=alert.over_at - alert.calm_since,
            hosts=context.hosts,
            successes=alert.calm_good,
            share_at_most=jeffreys_interval(alert.calm_bad, max(1, alert.calm_good + alert.calm_bad))[1],
        )
    return details


def _worst_tables(alert: CounterAlert, counter_set: CounterSet) -> tuple[str, ...]:
    """Return the names of the alert's tables, highest current burn rate first."""
    # Window 0 is the last five minutes. A table has two rows, so more rows are taken than tables will be named.
    burn, limit = np.nan_to_num(counter_set.tables.assessment.burn[0, alert.rows]), 4 * MAX_TABLES_NAMED
    if len(burn) > limit:  # sorting a million rows to name fifty would take most of the tick
        cutoff = np.partition(burn, len(burn) - limit)[len(burn) - limit]
        chosen = np.concatenate([np.flatnonzero(burn > cutoff), np.flatnonzero(burn == cutoff)[:limit]])
    else:
        chosen = np.arange(len(burn))
    rows = alert.rows[chosen]
    # Sort by falling burn rate and then by row, and keep each table once.
    subjects = dict.fromkeys((rows[np.lexsort((rows, -burn[chosen]))][:limit] // 2).tolist())
    return tuple(counter_set.table_index.tables[subject] for subject in list(subjects)[:MAX_TABLES_NAMED])


def _traffic_fraction(alert: CounterAlert, counter_set: CounterSet, among: Sequence[int]) -> float:
    """Return the alert's fraction of all requests of the last five minutes. ``among`` selects reads, writes or both."""
    service = np.array([2 * alert.vantage + side for side in among], np.int64)
    if counter_set.is_part[alert.rows].any():  # the service-wide rows leave parts out
        service = _rollups_with_parts(alert, counter_set, among)
    # ``[:2]`` takes the good and the bad counts, and leaves out the excluded ones.
    inside, total = (
        sum(int(counts.sum()) for counts in block.rings.window(0, rows)[:2])
        for block, rows in ((counter_set.tables, alert.rows), (counter_set.rollups, service))
    )
    return round(inside / total, 4) if total else 0.0


def _rollups_with_parts(alert: CounterAlert, counter_set: CounterSet, among: Sequence[int]) -> Rows:
    """Return the roll-ups that sum all tables and all parts, for the alert's vantages and the sides in ``among``."""
    rollups = np.concatenate([np.arange(SERVICE_ROWS), np.flatnonzero(counter_set.sums_parts)])
    has_vantage = np.isin(counter_set.rollup_vantage(rollups), counter_set.table_index.vantage_of(alert.rows))
    has_side = np.isin(rollups % 2, among)
    return np.asarray(rollups[has_vantage & has_side], np.int64)


def _build_summary(alert: CounterAlert, counter_set: CounterSet, context: AlertContext, ratio_text: str) -> str:
    tables, name = len(alert.subjects()), next(iter(alert.scope.values()))
    subject, is_singular = {
        "table": (name if "service" in alert.scope or service_of(name) else f"Table {name}", True),
        "group": (f"{tables} {'parts' if 'service' in alert.scope else 'tables'} of {name}", False),
        "tables": (f"{tables} tables", False),
        "service": (f"The service ({tables} tables)", True),
    }[alert.kind]
    since = time_of_day(alert.since)
    if context.limit_ms is not None:
        late = f"{alert.bad:,} of {alert.attempts:,} answers ({ratio_text}) took longer than {context.limit_ms:g} ms"
        return f"{subject} {'is' if is_singular else 'are'} slow: {late} since {since} UTC"
    is_of_services = service_of(counter_set.table_index.tables[int(alert.rows[0]) // 2]) is not None
    operations = "" if is_of_services else f" {' and '.join(f'{SIDES[side]}s' for side in sides(alert.rows))}"
    burn = counter_set.tables.assessment.burn[0, alert.rows]
    burning = burn[np.isfinite(burn)]
    burn_text = (
        f"; budget burns {np.median(burning):,.1f} times too fast ({SEGMENTS[0].name}, median)" if len(burning) else ""
    )
    return (
        f"{subject} fail{'s' if is_singular else ''}{operations}, as {VANTAGE_LABELS[VANTAGES[alert.vantage]]} count it: "
        f"{alert.bad:,} of {alert.attempts:,} requests ({ratio_text}) since {since} UTC{burn_text}"
    )
