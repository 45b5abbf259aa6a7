"""A case of tables in words and figures: the incident that people and programs get (pure)."""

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
    """What else is known of a case: who tells of it, its finding, and why it wakes nobody, if so."""

    hosts: tuple[str, ...]
    finding: Finding = "unknown"
    text: str = ""
    ticket: str = ""
    limit_ms: float | None = None
    """What took longer was slow; None: requests failed."""


def counted(case: Case) -> Word:
    """Where nothing but counts is known."""
    return Word(hosts=(WITNESSES[VANTAGES[case.vantage]],))


def is_of_tables(incident: Incident) -> bool:
    """Whether it was judged here: its only witness are counters."""
    return incident.evidence.hosts in [(witness,) for witness in WITNESSES.values()]


def details_of(case: Case, fleet: Fleet, word: Word) -> Details:
    """What is known of the case now."""
    vantage = VANTAGES[case.vantage]
    low, high = jeffreys(case.bad, case.attempts) if case.attempts else (0.0, 0.0)
    is_server = vantage is Vantage.SERVER
    figures = f"{case.bad} of {case.attempts} requests failed"
    return Details(
        scope=case.scope,
        category="availability" if word.limit_ms is None else "latency",
        finding=word.finding,
        operations=tuple(SIDES[side] for side in sides(case.rows)) or SIDES,
        side="server" if is_server else "client",
        first_failure_at=case.since,
        summary="; ".join(filter(None, (_summary(case, fleet, word, f"{percent(low)}–{percent(high)}"), word.text))),
        evidence=Evidence(
            failures=case.bad,
            attempts=case.attempts,
            share=case.share,
            share_low=low,
            share_high=high,
            log_evidence=case.log_m,
            log_threshold=case.log_a,
            hosts=word.hosts,
            budget_burned=case.burned(fleet),
            # at e = 1 all rows together would do this as often as false pages are allowed
            would_happen_once_in_years=once_in_years(case.log_e - log(fleet.false_pages)),
        ),
        witnesses=Witnesses(bad=word.hosts),
        servers=Servers(verdict="bad", detail=f"by their own count {figures}") if is_server else Servers(),
        blast_radius=BlastRadius(
            operations=("check",) if service_of(fleet.roster.tables[int(case.rows[0]) // 2], "") else (),
            tables=_worst(case, fleet),
            share_of_region=_share(case, fleet),
        ),
        children=tuple(case.children),
    )


def _worst(case: Case, fleet: Fleet) -> tuple[str, ...]:
    """Names of its tables, those that burn fastest now first."""
    burn, most = np.nan_to_num(fleet.tables.assessment.burn[0, case.rows]), 4 * TABLES_NAMED
    if len(burn) > most:  # sorting a million to name fifty would take most of the tick
        least = np.partition(burn, len(burn) - most)[len(burn) - most]
        chosen = np.concatenate([np.flatnonzero(burn > least), np.flatnonzero(burn == least)[:most]])
    else:
        chosen = np.arange(len(burn))
    rows = case.rows[chosen]
    firsts = dict.fromkeys((rows[np.lexsort((rows, -burn[chosen]))][:most] // 2).tolist())
    return tuple(fleet.roster.tables[subject] for subject in list(firsts)[:TABLES_NAMED])


def _share(case: Case, fleet: Fleet) -> float:
    """The part of the service's requests of the last five minutes that are its tables'."""
    service = np.arange(2 * case.vantage, 2 * case.vantage + 2)
    inside, every = (
        sum(int(counts.sum()) for counts in block.rings.window(0, rows)[:2])
        for block, rows in ((fleet.tables, case.rows), (fleet.rollups, service))
    )
    return round(inside / every, 4) if every else 0.0


def _summary(case: Case, fleet: Fleet, word: Word, share: str) -> str:
    tables, name = len(case.subjects()), next(iter(case.scope.values()))
    what, is_one = {
        "table": (name if "service" in case.scope or service_of(name, "") else f"Table {name}", True),
        "group": (f"{tables} {'parts' if 'service' in case.scope else 'tables'} of {name}", False),
        "tables": (f"{tables} tables", False),
        "service": (f"The service ({tables} tables)", True),
    }[case.kind]
    since = time_of_day(case.since)
    if word.limit_ms is not None:
        late = f"{case.bad} of {case.attempts} answers ({share}) took longer than {word.limit_ms:g} ms"
        return f"{what} {'is' if is_one else 'are'} slow: {late} since {since} UTC"
    is_of_services = service_of(fleet.roster.tables[int(case.rows[0]) // 2], "") is not None
    hurt = "" if is_of_services else f" {' and '.join(f'{SIDES[side]}s' for side in sides(case.rows))}"
    burn = fleet.tables.assessment.burn[0, case.rows]
    burning = burn[np.isfinite(burn)]
    fast = (
        f"; budget burns {np.median(burning):.3g} times too fast ({SEGMENTS[0].name}, median)" if len(burning) else ""
    )
    return (
        f"{what} fail{'s' if is_one else ''}{hurt}, as {WITNESSES[VANTAGES[case.vantage]]} count it: "
        f"{case.bad} of {case.attempts} requests ({share}) since {since} UTC{fast}"
    )
