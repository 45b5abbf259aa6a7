"""Build the details of a canary incident from its alert: summary text, statistics, finding and blast radius (pure)."""

from collections.abc import Iterable, Mapping
from math import log

import msgspec
import numpy as np

from cfa.config.policy import KINDS, SCAN_WINDOW_SECONDS
from cfa.detectors.store.alert import Case
from cfa.detectors.store.context import Scene
from cfa.detectors.store.finding import Failed, fates_text, finding_of
from cfa.detectors.store.recovery import share_at_most
from cfa.detectors.store.scan import mask_of
from cfa.detectors.store.server_view import is_unanswered, side_of, to_be_counted
from cfa.detectors.store.service_summary import services_of, what_failed
from cfa.incidents.incident import (
    BlastRadius,
    Evidence,
    Example,
    Recovery,
    Servers,
    Witnesses,
    once_in_years,
)
from cfa.incidents.lifecycle import Details
from cfa.incidents.share import percent, time_of_day
from cfa.statistics.attempts import Failure, Rows
from cfa.statistics.cube import NOWHERE, SIDES, scope_of
from cfa.statistics.impact import OWN_BUDGET, Course, budget_burned, budget_foreseen, worst_stretch
from cfa.statistics.objective import jeffreys

SIDE_SHARE_AT_LEAST = 0.2
"""Reads or writes are listed as affected if they have at least this fraction of the other side's failures."""


def operations_of(case: Case, context: Scene) -> tuple[str, ...]:
    """Return the affected operations (``read``, ``write`` or both); once reported for a scope, one stays listed."""
    if case.side is not None:
        return (case.side,)
    old, scope = case.incident, scope_of(context.cube.nodes[case.node])
    reported = old.operations if old is not None and old.scope == scope else ()
    min_failures = SIDE_SHARE_AT_LEAST * max((1, *case.tally.sides.values()))
    return tuple(s for i, s in enumerate(SIDES) if s in reported or case.tally.sides[i] >= min_failures) or SIDES


def evidence_of(case: Case, context: Scene) -> Evidence:
    """Return the statistics that support the incident."""
    counts = case.tally
    low, high = jeffreys(counts.failures, counts.attempts) if counts.attempts else (0.0, 0.0)
    log_m = context.evidence_of(case.node, case.side)
    return Evidence(
        failures=counts.failures,
        attempts=counts.attempts,
        share=counts.share,
        share_low=low,
        share_high=high,
        log_evidence=log_m,
        log_threshold=context.log_threshold,
        hosts=tuple(sorted(counts.bad_hosts)),
        budget_burned=burned_of(case, context),
        would_happen_once_in_years=once_in_years(log_m - log(context.updates_per_year)),
    )


def burned_of(case: Case, context: Scene) -> float:
    """Return the fraction of the region's 30-day error budget that the alert has cost so far."""
    allowed = context.allowed(case.node)
    return budget_burned(*case.tally.planned, allowed, context.region_rate)


def strictest_of(case: Case, context: Scene) -> float:
    """Return the allowed failure ratio of the strictest objective that failed; the alert's own node has the loosest."""
    members = np.unique(context.cube.membership[list(case.tally.failed_places)])
    return min((context.allowed(node) for node in members.tolist() if node != NOWHERE), default=0.0)


def foreseen_of(case: Case, context: Scene, rows: Rows) -> float:
    """Return the fraction of the 30-day budget that will be gone when someone can act, from the alert's ``rows``."""
    counts, seconds = case.tally, context.at - case.tally.first_failure_at
    rows = rows.compress(
        rows["at"] >= counts.first_failure_at
    )  # earlier failures belong to another alert's worst stretch
    inside = rows.compress(mask_of(context.cube, rows["place"], case.node, case.connection, case.side))
    rate = counts.planned[1] / max(seconds, 1.0)
    trend = Course(
        failures=counts.failures,
        attempts=counts.attempts + counts.tail,
        tail=counts.tail,
        worst=worst_stretch(inside["at"], inside["bad"]),
        seconds=seconds,
        part=1.0 if case.kind in OWN_BUDGET else min(1.0, rate / max(context.region_rate, 1e-9)),
    )
    return budget_foreseen(trend, context.allowed(case.node))


def details_of(case: Case, context: Scene) -> Details:
    """Return the incident's current details, and remember an unhealthy server status on the alert."""
    counts, scope = case.tally, scope_of(context.cube.nodes[case.node])
    servers = _servers(case, scope, context)
    if servers.verdict in ("bad", "silent"):
        case.servers = servers
    servers = case.servers or servers
    evidence = evidence_of(case, context)
    seen_by = Witnesses(
        bad=evidence.hosts,
        good=tuple(sorted(set(counts.good_hosts) - set(counts.bad_hosts))),
        recused=context.recused,
    )
    outcomes = context.joins.of(_failures_of(case, context))
    return Details(
        scope=scope,
        finding=finding_of(_failed(case, outcomes), servers),
        fates=dict(sorted(outcomes.items(), key=lambda item: (-item[1], item[0]))),
        connection=case.connection,
        operations=operations_of(case, context),
        side=side_of(servers, counts.phases),
        first_failure_at=_first_failure(case, context),
        summary="; ".join(filter(None, (summary(case, context, evidence, servers, seen_by), fates_text(outcomes)))),
        evidence=evidence,
        witnesses=seen_by,
        servers=servers,
        reasons=dict(sorted(counts.reasons.items(), key=lambda item: (-item[1], item[0]))),
        examples=msgspec.convert(counts.examples, tuple[Example, ...], from_attributes=True),
        blast_radius=blast_radius(case, context),
    )


def _servers(case: Case, scope: Mapping[str, str], context: Scene) -> Servers:
    """Return the status of the servers in scope; unknown for checks, whose servers are not scraped."""
    operations = {context.cube.paths[place].operation for place in case.tally.failed_places}
    if operations == {"check"}:
        return Servers(detail="none that this service runs on is scraped")
    # All routers serve these scopes, so errors from a router's own incident say nothing about unanswered requests.
    exclude_others = case.kind in ("endpoint", "table", "partition") and is_unanswered(case.tally.phases)
    others = [context.cube.nodes[node] for node in context.blamed] if exclude_others else []
    excluded_scopes = [scope_of(node) for node in others if node[0] in ("router", "zone", "version")]
    failures = to_be_counted(_failures_lately(case, context), case.tally.phases)
    return context.servers.about(scope, case.tally.first_failure_at, failures, excluded_scopes)


def recovery_of(case: Case, context: Scene) -> Recovery:
    """Return the evidence that an alert is over."""
    counts = case.tally
    return Recovery(
        last_failure_at=counts.last_failure_at,
        quiet_seconds=max(0.0, context.at - counts.last_failure_received),
        successes=counts.tail,
        hosts=tuple(sorted(counts.tail_hosts)),
        share_at_most=share_at_most(counts.tail),
    )


def _failures_of(case: Case, context: Scene) -> list[Failure]:
    """Return the alert's recent individually reported failures; empty if there are no router outcomes to look up."""
    recent = [f for f in context.failures if f.at >= case.tally.first_failure_at]
    if not recent or not context.joins.any:
        return []
    places = np.array([f.place for f in recent], np.int32)
    inside = mask_of(context.cube, places, case.node, case.connection, case.side)
    return [f for f, is_inside in zip(recent, inside.tolist(), strict=True) if is_inside]


def _failed(case: Case, fates: Mapping[str, int]) -> Failed:
    counts = case.tally
    return Failed(
        kind=case.kind,
        failures=counts.failures,
        wrong=counts.wrong,
        phases=counts.phases,
        reasons=counts.reasons,
        fates=fates,
    )


def _failures_lately(case: Case, context: Scene) -> int:
    rows = context.lately.compress(context.lately["bad"] > 0)
    return int(rows["bad"][mask_of(context.cube, rows["place"], case.node, case.connection, case.side)].sum())


def _first_failure(case: Case, context: Scene) -> float:
    first = case.tally.first_failure_at
    if context.at - first <= SCAN_WINDOW_SECONDS:  # after that, the preceding attempts are no longer retained
        first = context.failing_since(case.node, first, context.rows["at"])
    if case.incident is None:
        return first
    known = case.incident.first_failure_at
    return min(known, first) if case.tally.failures else known


def blast_radius(case: Case, context: Scene) -> BlastRadius:
    """Return what the failed attempts touched, and the fraction of the region's attempts within the alert's scope."""
    paths = [context.cube.paths[place] for place in case.tally.failed_places]
    rows = context.lately
    rows = rows.compress(~rows["confirm"])
    inside = mask_of(context.cube, rows["place"], case.node, case.connection, case.side)
    weight = rows["good"] + rows["bad"]
    total = int(weight.sum())
    return BlastRadius(
        endpoints=_names(p.endpoint for p in paths),
        operations=_names(p.operation for p in paths),
        tables=_names(p.table for p in paths),
        partitions=len({(p.table, p.partition) for p in paths if p.partition}),
        share_of_region=round(int(weight[inside].sum()) / total, 4) if total else 0.0,
    )


def summary(case: Case, context: Scene, evidence: Evidence, servers: Servers, seen_by: Witnesses) -> str:
    """Return the summary: what fails, for whom, how much and since when, then who disagrees and the server status."""
    operations = " and ".join(f"{s}s" for s in operations_of(case, context))
    fresh = {None: "", "fresh": " on new connections", "pooled": " on pooled connections"}[case.connection]
    counted_from = case.tally.first_failure_at
    first = counted_from if case.returns else _first_failure(case, context)
    since, last = (time_of_day(first), "the last ") if counted_from - first >= 10 else (time_of_day(counted_from), "")
    statistics = f"{evidence.failures} of {last}{evidence.attempts} attempts ({percent(evidence.share_low)}–{percent(evidence.share_high)})"
    paths = [context.cube.paths[place] for place in case.tally.failed_places]
    zones = _list(_names(path.observer_zone for path in paths))
    if not KINDS[case.kind].pages:
        parts = [f"Only {_subject(case, context)} see {operations} fail{fresh}: {statistics} since {since} UTC"]
    elif services_of(paths):
        headline = what_failed(scope_of(context.cube.nodes[case.node]), paths, case.tally.reasons, case.tally.examples)
        parts = [f"{headline}, {percent(evidence.share)} since {since}", f"{statistics} by canaries in {zones}"]
    else:
        parts = [
            f"{_subject(case, context)} fails {operations}{fresh} for canaries in {zones}: {statistics} since {since} UTC"
        ]
    if case.returns:
        parts.append(f"back again soon after it was over, {case.returns} time{'s' if case.returns > 1 else ''} now")
    if seen_by.good:
        parts.append(f"not seen by {', '.join(seen_by.good)}")
    if context.silent:
        parts.append(f"no word from canaries in {_list(context.silent)}")
    if servers.verdict != "unknown":
        parts.append(f"servers {servers.verdict}: {servers.detail}")
    return "; ".join(parts)


def _subject(case: Case, context: Scene) -> str:
    family, values = context.cube.nodes[case.node]
    forms = {
        "service": "{0}",
        "zone_service": "{1} in {0}",
        "region": "region {0}",
        "endpoint": "endpoint {0}",
        "zone_endpoint": "endpoint {1} in {0}",
        "table": "table {0}",
        "partition": "partition {1} of table {0}",
        "path": "the path from routers in {0} to {1}",
        "operation": "operation {0}",
        "version": "software version {0}",
        "observer_zone": "canaries in {0}",
        "observer": "canary host {0}",
    }
    return forms.get(family, "{0}").format(*values)


def _names(values: Iterable[str | None]) -> tuple[str, ...]:
    return tuple(sorted({v for v in values if v}))


def _list(words: Iterable[str]) -> str:
    words = list(words)
    return words[0] if len(words) == 1 else ", ".join(words[:-1]) + f" and {words[-1]}" if words else "nowhere"
