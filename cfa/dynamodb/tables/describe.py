"""Build the details of an incident about failing tables: summary text, statistics and affected tables (pure).

The input is an alert, which lists the failing rows. A row is one table's reads or writes. The rows may
also count the parts of a service, such as ``api/acme``, and the "failures" may be slow responses.

"Side" has two meanings here. An incident's ``side`` says who sees the failure: the client, the server or both. A row's
side, as in ``SIDES`` and ``side_of``, says whether it counts reads or writes.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from math import log

import numpy as np

from cfa.dynamodb.statistics.count_evidence import Rows
from cfa.dynamodb.tables.alert import CounterAlert
from cfa.dynamodb.tables.block import RowBlock
from cfa.dynamodb.tables.counter_set import CounterSet
from cfa.dynamodb.tables.layout import BOTH_SIDES, service_wide_rollup, subject_of
from cfa.dynamodb.tables.policy import FIVE_MINUTES, MAX_TABLES_NAMED, SEGMENTS
from cfa.dynamodb.tables.rowsets import sides
from cfa.dynamodb.tables.table_index import VANTAGES
from cfa.incidents.incident import Incident, once_in_years
from cfa.incidents.lifecycle import IncidentDetails
from cfa.incidents.source import DetectorKind
from cfa.statistics.cube import SIDES
from cfa.statistics.objective import jeffreys_interval
from fivenines_core.model.formatting import percent, time_of_day
from fivenines_core.model.resources import service_of
from fivenines_core.wire.categories import Source
from fivenines_core.wire.incident import (
    BlastRadius,
    FailureExample,
    Finding,
    IncidentEvidence,
    IncidentObservers,
    ServerAssessment,
    Side,
)
from fivenines_core.wire.scope import Scope

VANTAGE_LABELS = {Source.CUSTOMER: "customers", Source.SERVER: "servers"}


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
    side = _who_sees_it(alert, counter_set)
    evidence = _evidence(alert, counter_set, context)
    summary = _summary(alert, counter_set, context, evidence)
    return IncidentDetails(
        source=DetectorKind.COUNTERS,
        scope=Scope(alert.scope),
        category="availability" if context.limit_ms is None else "latency",
        finding=context.finding,
        operations=_operations(alert) or SIDES,
        side=side,
        first_failure_at=alert.since,
        summary=f"{summary}; {context.text}" if context.text else summary,
        evidence=evidence,
        witnesses=IncidentObservers(bad=context.hosts),
        servers=_server_assessment(alert, side),
        blast_radius=_blast_radius(alert, counter_set),
        children=tuple(alert.children),
        slow_ms=context.limit_ms,
        examples=context.examples,
    )


def _who_sees_it(alert: CounterAlert, counter_set: CounterSet) -> Side:
    if alert.is_seen_by_both(counter_set):
        return "both"
    return "server" if VANTAGES[alert.vantage] is Source.SERVER else "client"


def _operations(alert: CounterAlert) -> tuple[str, ...]:
    """Return "read", "write" or both."""
    return tuple(SIDES[side] for side in sides(alert.rows))


def _is_of_services(alert: CounterAlert, counter_set: CounterSet) -> bool:
    """Return whether the alert's rows count the requests of services, and not those of database tables."""
    (first_name,) = counter_set.names_of(alert.rows[:1])
    return service_of(first_name) is not None


def _evidence(alert: CounterAlert, counter_set: CounterSet, context: AlertContext) -> IncidentEvidence:
    low, high = jeffreys_interval(alert.bad, alert.attempts) if alert.attempts else (0.0, 0.0)
    return IncidentEvidence(
        failures=alert.bad,
        attempts=alert.attempts,
        share=alert.failure_ratio,
        share_low=low,
        share_high=high,
        log_evidence=alert.log_evidence,
        log_threshold=alert.log_threshold,
        hosts=context.hosts,
        budget_burned=alert.burned_fraction(counter_set),
        # ``log_e`` is the logarithm of the evidence divided by its threshold. Across all rows, chance reaches the
        # threshold about ``false_pages`` times a year, and ten times the threshold a tenth as often.
        would_happen_once_in_years=once_in_years(alert.log_e - log(counter_set.false_pages)),
    )


def _server_assessment(alert: CounterAlert, side: Side) -> ServerAssessment:
    if side == "client":
        return ServerAssessment()
    if VANTAGES[alert.vantage] is Source.SERVER:
        counts = f"{alert.bad:,} of {alert.attempts:,} requests failed"
    else:
        counts = "requests failed too"  # the alert's counts are those of the clients
    return ServerAssessment(verdict="bad", detail=f"by their own count {counts}")


def _blast_radius(alert: CounterAlert, counter_set: CounterSet) -> BlastRadius:
    return BlastRadius(
        # The operation "check" tells readers of the incident that the names in ``tables`` belong to services.
        operations=("check",) if _is_of_services(alert, counter_set) else (),
        resources=_worst_tables(alert, counter_set),
        share_of_region=_traffic_fraction(alert, counter_set, BOTH_SIDES),
        share_of_operations=_traffic_fraction(alert, counter_set, sides(alert.rows)),
    )


def _worst_tables(alert: CounterAlert, counter_set: CounterSet) -> tuple[str, ...]:
    """Return the names of the alert's tables, highest current burn rate first."""
    burn = np.nan_to_num(counter_set.tables.assessment.burn[FIVE_MINUTES, alert.rows])
    limit = 4 * MAX_TABLES_NAMED  # a table has two rows, so more rows are taken than tables will be named
    if len(burn) > limit:  # sorting a million rows to name fifty would take most of the tick
        # ``cutoff`` is the lowest of the ``limit`` highest burn rates. Any number of rows may tie with it.
        cutoff = np.partition(burn, len(burn) - limit)[len(burn) - limit]
        chosen = np.concatenate([np.flatnonzero(burn > cutoff), np.flatnonzero(burn == cutoff)[:limit]])
    else:
        chosen = np.arange(len(burn))
    rows = alert.rows[chosen]
    worst_first = rows[np.lexsort((rows, -burn[chosen]))]  # by falling burn rate, and then by row
    subjects = dict.fromkeys(subject_of(worst_first[:limit]).tolist())  # each once, in that order
    return tuple(counter_set.table_index.tables[subject] for subject in list(subjects)[:MAX_TABLES_NAMED])


def _traffic_fraction(alert: CounterAlert, counter_set: CounterSet, among: Sequence[int]) -> float:
    """Return the alert's fraction of all requests of the last five minutes. ``among`` selects reads, writes or both."""
    rollups = np.array([service_wide_rollup(alert.vantage, side) for side in among], np.int64)
    total = _recent_requests(counter_set.rollups, rollups)
    return round(_recent_requests(counter_set.tables, alert.rows) / total, 4) if total else 0.0


def _recent_requests(block: RowBlock, rows: Rows) -> int:
    return int(block.rings.requests(FIVE_MINUTES, rows).sum())


def _summary(alert: CounterAlert, counter_set: CounterSet, context: AlertContext, evidence: IncidentEvidence) -> str:
    affected = _affected_text(alert)
    is_singular = alert.kind in ("table", "service")
    counts = f"{alert.bad:,} of {alert.attempts:,}"
    share = f"{percent(evidence.share_low)}–{percent(evidence.share_high)}"
    since = f"since {time_of_day(alert.since)} UTC"
    if context.limit_ms is not None:
        verb = "is" if is_singular else "are"
        return f"{affected} {verb} slow: {counts} answers ({share}) took longer than {context.limit_ms:g} ms {since}"
    fails = "fails" if is_singular else "fail"
    if not _is_of_services(alert, counter_set):
        fails += " " + " and ".join(f"{operation}s" for operation in _operations(alert))
    who = VANTAGE_LABELS[VANTAGES[alert.vantage]]
    return f"{affected} {fails}, as {who} count it: {counts} requests ({share}) {since}{_burn_text(alert, counter_set)}"


def _affected_text(alert: CounterAlert) -> str:
    """Return the beginning of the summary, such as "Table orders" or "3 parts of api"."""
    count = len(alert.subjects())
    name = next(iter(alert.scope.values()))  # a scope's first entry names the table, part, service or group
    if alert.kind == "table":
        is_service_or_part = "service" in alert.scope or service_of(name)
        return name if is_service_or_part else f"Table {name}"
    if alert.kind == "group":
        return f"{count} parts of {name}" if "service" in alert.scope else f"{count} tables of {name}"
    if alert.kind == "tables":
        return f"{count} tables"
    return f"The service ({count} tables)"


def _burn_text(alert: CounterAlert, counter_set: CounterSet) -> str:
    """Return the end of the summary, which is empty if no row has a burn rate."""
    burn = counter_set.tables.assessment.burn[FIVE_MINUTES, alert.rows]
    known = burn[np.isfinite(burn)]
    if not len(known):
        return ""
    return f"; budget burns {np.median(known):,.1f} times too fast ({SEGMENTS[FIVE_MINUTES].name}, median)"
