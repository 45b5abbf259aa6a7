"""A case in words and figures: the incident that people and programs get (pure)."""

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
"""A side (read, write) is named as hurt when it has at least this part of the other's failures."""


def operations_of(case: Case, scene: Scene) -> tuple[str, ...]:
    """``read``, ``write`` or both: those that fail, or were told to: that fewer of them fail lately is no news."""
    if case.side is not None:
        return (case.side,)
    old, scope = case.incident, scope_of(scene.cube.nodes[case.node])
    told = old.operations if old is not None and old.scope == scope else ()
    least = SIDE_SHARE_AT_LEAST * max((1, *case.tally.sides.values()))
    return tuple(s for i, s in enumerate(SIDES) if s in told or case.tally.sides[i] >= least) or SIDES


def evidence_of(case: Case, scene: Scene) -> Evidence:
    """The figures behind the incident."""
    tally = case.tally
    low, high = jeffreys(tally.failures, tally.attempts) if tally.attempts else (0.0, 0.0)
    log_m = scene.evidence_of(case.node, case.side)
    return Evidence(
        failures=tally.failures,
        attempts=tally.attempts,
        share=tally.share,
        share_low=low,
        share_high=high,
        log_evidence=log_m,
        log_threshold=scene.log_threshold,
        hosts=tuple(sorted(tally.bad_hosts)),
        budget_burned=burned_of(case, scene),
        would_happen_once_in_years=once_in_years(log_m - log(scene.updates_per_year)),
    )


def burned_of(case: Case, scene: Scene) -> float:
    """The part of the region's 30-day budget that the case has cost so far."""
    allowed = scene.allowed(case.node)
    return budget_burned(*case.tally.planned, allowed, scene.region_rate)


def strictest_of(case: Case, scene: Scene) -> float:
    """p0 of the strictest objective among what failed: the case's own node is held to the loosest of what lies in it."""
    members = np.unique(scene.cube.membership[list(case.tally.failed_places)])
    return min((scene.allowed(node) for node in members.tolist() if node != NOWHERE), default=0.0)


def foreseen_of(case: Case, scene: Scene, rows: Rows) -> float:
    """The part of the 30-day budget that will be gone when someone can act; ``rows`` are those that the case stands on."""
    tally, seconds = case.tally, scene.at - case.tally.first_failure_at
    rows = rows.compress(rows["at"] >= tally.first_failure_at)  # what failed before is another's worst stretch
    inside = rows.compress(mask_of(scene.cube, rows["place"], case.node, case.connection, case.side))
    rate = tally.planned[1] / max(seconds, 1.0)
    course = Course(
        failures=tally.failures,
        attempts=tally.attempts + tally.tail,
        tail=tally.tail,
        worst=worst_stretch(inside["at"], inside["bad"]),
        seconds=seconds,
        part=1.0 if case.kind in OWN_BUDGET else min(1.0, rate / max(scene.region_rate, 1e-9)),
    )
    return budget_foreseen(course, scene.allowed(case.node))


def details_of(case: Case, scene: Scene) -> Details:
    """What is known of the case now."""
    tally, scope = case.tally, scope_of(scene.cube.nodes[case.node])
    servers = _servers(case, scope, scene)
    if servers.verdict in ("bad", "silent"):
        case.servers = servers
    servers = case.servers or servers
    evidence = evidence_of(case, scene)
    seen_by = Witnesses(
        bad=evidence.hosts,
        good=tuple(sorted(set(tally.good_hosts) - set(tally.bad_hosts))),
        recused=scene.recused,
    )
    fates = scene.joins.of(_failures_of(case, scene))
    return Details(
        scope=scope,
        finding=finding_of(_failed(case, fates), servers),
        fates=dict(sorted(fates.items(), key=lambda item: (-item[1], item[0]))),
        connection=case.connection,
        operations=operations_of(case, scene),
        side=side_of(servers, tally.phases),
        first_failure_at=_first_failure(case, scene),
        summary="; ".join(filter(None, (summary(case, scene, evidence, servers, seen_by), fates_text(fates)))),
        evidence=evidence,
        witnesses=seen_by,
        servers=servers,
        reasons=dict(sorted(tally.reasons.items(), key=lambda item: (-item[1], item[0]))),
        examples=msgspec.convert(tally.examples, tuple[Example, ...], from_attributes=True),
        blast_radius=blast_radius(case, scene),
    )


def _servers(case: Case, scope: Mapping[str, str], scene: Scene) -> Servers:
    """What the servers within the scope say; those that are scraped are not the ones that a check asks."""
    asked = {scene.cube.paths[place].operation for place in case.tally.failed_places}
    if asked == {"check"}:
        return Servers(detail="none that this service runs on is scraped")
    # Every router serves all of these: the errors of its own incident say nothing of requests that get no answer.
    apart = case.kind in ("endpoint", "table", "partition") and is_unanswered(case.tally.phases)
    others = [scene.cube.nodes[node] for node in scene.blamed] if apart else []
    beside = [scope_of(node) for node in others if node[0] in ("router", "zone", "version")]
    failures = to_be_counted(_failures_lately(case, scene), case.tally.phases)
    return scene.servers.about(scope, case.tally.first_failure_at, failures, beside)


def recovery_of(case: Case, scene: Scene) -> Recovery:
    """What speaks for the end of a case."""
    tally = case.tally
    return Recovery(
        last_failure_at=tally.last_failure_at,
        quiet_seconds=max(0.0, scene.at - tally.last_failure_received),
        successes=tally.tail,
        hosts=tuple(sorted(tally.tail_hosts)),
        share_at_most=share_at_most(tally.tail),
    )


def _failures_of(case: Case, scene: Scene) -> list[Failure]:
    """The whole failures of the last minutes that belong to the case."""
    mine = [f for f in scene.failures if f.at >= case.tally.first_failure_at]
    if not mine or not scene.joins.any:
        return []
    places = np.array([f.place for f in mine], np.int32)
    inside = mask_of(scene.cube, places, case.node, case.connection, case.side)
    return [f for f, is_inside in zip(mine, inside.tolist(), strict=True) if is_inside]


def _failed(case: Case, fates: Mapping[str, int]) -> Failed:
    tally = case.tally
    return Failed(
        kind=case.kind,
        failures=tally.failures,
        wrong=tally.wrong,
        phases=tally.phases,
        reasons=tally.reasons,
        fates=fates,
    )


def _failures_lately(case: Case, scene: Scene) -> int:
    rows = scene.lately.compress(scene.lately["bad"] > 0)
    return int(rows["bad"][mask_of(scene.cube, rows["place"], case.node, case.connection, case.side)].sum())


def _first_failure(case: Case, scene: Scene) -> float:
    first = case.tally.first_failure_at
    if scene.at - first <= SCAN_WINDOW_SECONDS:  # later, the attempts before it are no longer remembered
        first = scene.failing_since(case.node, first, scene.rows["at"])
    if case.incident is None:
        return first
    known = case.incident.first_failure_at
    return min(known, first) if case.tally.failures else known


def blast_radius(case: Case, scene: Scene) -> BlastRadius:
    """What the failed attempts touched, and how much of the region's attempts lie within the explanation."""
    paths = [scene.cube.paths[place] for place in case.tally.failed_places]
    rows = scene.lately
    rows = rows.compress(~rows["confirm"])
    inside = mask_of(scene.cube, rows["place"], case.node, case.connection, case.side)
    weight = rows["good"] + rows["bad"]
    total = int(weight.sum())
    return BlastRadius(
        endpoints=_names(p.endpoint for p in paths),
        operations=_names(p.operation for p in paths),
        tables=_names(p.table for p in paths),
        partitions=len({(p.table, p.partition) for p in paths if p.partition}),
        share_of_region=round(int(weight[inside].sum()) / total, 4) if total else 0.0,
    )


def summary(case: Case, scene: Scene, evidence: Evidence, servers: Servers, seen_by: Witnesses) -> str:
    """What is hurt, for whom, how much, since when; then who does not see it, and what the servers say."""
    what = " and ".join(f"{s}s" for s in operations_of(case, scene))
    fresh = {None: "", "fresh": " on new connections", "pooled": " on pooled connections"}[case.connection]
    counted_from = case.tally.first_failure_at
    first = counted_from if case.returns else _first_failure(case, scene)
    since, last = (time_of_day(first), "the last ") if counted_from - first >= 10 else (time_of_day(counted_from), "")
    figures = f"{evidence.failures} of {last}{evidence.attempts} attempts ({percent(evidence.share_low)}–{percent(evidence.share_high)})"
    paths = [scene.cube.paths[place] for place in case.tally.failed_places]
    zones = _list(_names(path.observer_zone for path in paths))
    if not KINDS[case.kind].pages:
        parts = [f"Only {_subject(case, scene)} see {what} fail{fresh}: {figures} since {since} UTC"]
    elif services_of(paths):
        told = what_failed(scope_of(scene.cube.nodes[case.node]), paths, case.tally.reasons, case.tally.examples)
        parts = [f"{told}, {percent(evidence.share)} since {since}", f"{figures} by canaries in {zones}"]
    else:
        parts = [f"{_subject(case, scene)} fails {what}{fresh} for canaries in {zones}: {figures} since {since} UTC"]
    if case.returns:
        parts.append(f"back again soon after it was over, {case.returns} time{'s' if case.returns > 1 else ''} now")
    if seen_by.good:
        parts.append(f"not seen by {', '.join(seen_by.good)}")
    if scene.silent:
        parts.append(f"no word from canaries in {_list(scene.silent)}")
    if servers.verdict != "unknown":
        parts.append(f"servers {servers.verdict}: {servers.detail}")
    return "; ".join(parts)


def _subject(case: Case, scene: Scene) -> str:
    family, values = scene.cube.nodes[case.node]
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
