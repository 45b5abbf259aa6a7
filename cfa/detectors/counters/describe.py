"""Build the details of a table incident from its counter alert: summary, statistics and affected tables (pure)."""

from dataclasses import dataclass
from math import log

import numpy as np

from cfa.detectors.counters.alert import Case
from cfa.detectors.counters.fleet import Fleet
from cfa.detectors.counters.policy import SEGMENTS, TABLES_NAMED
from cfa.detectors.counters.roster import VANTAGES
from cfa.detectors.counters.rowsets import sides
from cfa.incidents.incident import (
    BlastRadius,
    Evidence,
    Finding,
    Incident,
    Servers,
    Witnesses,
    once_in_years,
)
from cfa.incidents.lifecycle import Details
from cfa.incidents.share import percent, time_of_day
from cfa.statistics.cube import SIDES
from cfa.statistics.objective import jeffreys
from fivenines_core.wire.observation import Vantage
from fivenines_core.wire.series import service_of

WITNESSES = {Vantage.CUSTOMER: "customers", Vantage.SERVER: "servers"}


@dataclass(frozen=True, slots=True, kw_only=True)
class Word:
    """Details about an alert beyond its counts.

    ``hosts`` report it, ``text`` is appended to the summary, and a non-empty ``ticket`` is the reason why it must not
    page.
    """

    hosts: tuple[str, ...]
    finding: Finding = "unknown"
    text: str = ""
    ticket: str = ""
    limit_ms: float | None = None
    """The latency limit for an alert about slow responses; None for one about failed requests."""


def counted(case: Case) -> Word:
    """Return the context for an alert of which only the counts are known."""
    return Word(hosts=(WITNESSES[VANTAGES[case.vantage]],))


def is_of_tables(incident: Incident) -> bool:
    """Return whether an incident came from the bulk counters, whose only reporter is "customers" or "servers"."""
    return incident.evidence.hosts in [(label,) for label in WITNESSES.values()]


def details_of(case: Case, fleet: Fleet, context: Word) -> Details:
    """Return the incident's current details."""
    vantage = VANTAGES[case.vantage]
    low, high = jeffreys(case.bad, case.attempts) if case.attempts else (0.0, 0.0)
    is_server = vantage is Vantage.SERVER
    counts_text = f"{case.bad} of {case.attempts} requests failed"
    return Details(
        scope=case.scope,
        category="availability" if context.limit_ms is None else "latency",
        finding=context.finding,
        operations=tuple(SIDES[side] for side in sides(case.rows)) or SIDES,
        side="server" if is_server else "client",
        first_failure_at=case.since,
        summary="; ".join(
            filter(None, (_summary(case, fleet, context, f"{percent(low)}–{percent(high)}"), context.text))
        ),
        evidence=Evidence(
            failures=case.bad,
            attempts=case.attempts,
            share=case.share,
            share_low=low,
            share_high=high,
            log_evidence=case.log_m,
            log_threshold=case.log_a,
            hosts=context.hosts,
            budget_burned=case.burned(fleet),
            # e = 1 is reached, over all rows, as often as false pages are allowed
            would_happen_once_in_years=once_in_years(case.log_e - log(fleet.false_pages)),
        ),
        witnesses=Witnesses(bad=context.hosts),
        servers=Servers(verdict="bad", detail=f"by their own count {counts_text}") if is_server else Servers(),
        blast_radius=BlastRadius(
            operations=("check",) if service_of(fleet.roster.tables[int(case.rows[0]) // 2], "") else (),
            tables=_worst(case, fleet),
            share_of_region=_share(case, fleet),
        ),
        children=tuple(case.children),
    )


def _worst(case: Case, fleet: Fleet) -> tuple[str, ...]:
    """Return the names of the alert's tables, highest current burn rate first."""
    burn, limit = np.nan_to_num(fleet.tables.assessment.burn[0, case.rows]), 4 * TABLES_NAMED
    if len(burn) > limit:  # sorting a million rows to name fifty would take most of the tick
        cutoff = np.partition(burn, len(burn) - limit)[len(burn) - limit]
        chosen = np.concatenate([np.flatnonzero(burn > cutoff), np.flatnonzero(burn == cutoff)[:limit]])
    else:
        chosen = np.arange(len(burn))
    rows = case.rows[chosen]
    subjects = dict.fromkeys((rows[np.lexsort((rows, -burn[chosen]))][:limit] // 2).tolist())
    return tuple(fleet.roster.tables[subject] for subject in list(subjects)[:TABLES_NAMED])


def _share(case: Case, fleet: Fleet) -> float:
    """Return the fraction of the service's requests in the last five minutes that went to the alert's rows."""
    service = np.arange(2 * case.vantage, 2 * case.vantage + 2)
    inside, total = (
        sum(int(counts.sum()) for counts in block.rings.window(0, rows)[:2])
        for block, rows in ((fleet.tables, case.rows), (fleet.rollups, service))
    )
    return round(inside / total, 4) if total else 0.0


def _summary(case: Case, fleet: Fleet, context: Word, share: str) -> str:
    tables, name = len(case.subjects()), next(iter(case.scope.values()))
    subject, is_singular = {
        "table": (name if "service" in case.scope or service_of(name, "") else f"Table {name}", True),
        "group": (f"{tables} {'parts' if 'service' in case.scope else 'tables'} of {name}", False),
        "tables": (f"{tables} tables", False),
        "service": (f"The service ({tables} tables)", True),
    }[case.kind]
    since = time_of_day(case.since)
    if context.limit_ms is not None:
        late = f"{case.bad} of {case.attempts} answers ({share}) took longer than {context.limit_ms:g} ms"
        return f"{subject} {'is' if is_singular else 'are'} slow: {late} since {since} UTC"
    is_of_services = service_of(fleet.roster.tables[int(case.rows[0]) // 2], "") is not None
    operations = "" if is_of_services else f" {' and '.join(f'{SIDES[side]}s' for side in sides(case.rows))}"
    burn = fleet.tables.assessment.burn[0, case.rows]
    burning = burn[np.isfinite(burn)]
    burn_text = (
        f"; budget burns {np.median(burning):.3g} times too fast ({SEGMENTS[0].name}, median)" if len(burning) else ""
    )
    return (
        f"{subject} fail{'s' if is_singular else ''}{operations}, as {WITNESSES[VANTAGES[case.vantage]]} count it: "
        f"{case.bad} of {case.attempts} requests ({share}) since {since} UTC{burn_text}"
    )
