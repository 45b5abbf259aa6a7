"""Build the details of an incident about failing probes: summary text, statistics and blast radius (pure).

The canary detector calls :func:`details_of` whenever it opens or refreshes an incident. In the code, ``node`` is the
index of a scope in the cube, and ``place`` that of a path.
"""

from collections.abc import Iterable, Mapping
from math import log

import msgspec
import numpy as np

from cfa.config.policy import KINDS, SCAN_WINDOW_SECONDS
from cfa.detectors.diagnosis.finding import FailureBreakdown, classify_failure, describe_outcomes
from cfa.detectors.diagnosis.server_view import failures_reaching_servers, is_unanswered, side_of
from cfa.dynamodb.probes.alert import ProbeAlert
from cfa.dynamodb.probes.context import EvaluationContext
from cfa.dynamodb.probes.scan import scope_mask
from cfa.dynamodb.probes.service_summary import failure_headline, services_of
from cfa.dynamodb.statistics.impact import (
    KINDS_WITH_OWN_BUDGET,
    FailureTrend,
    budget_burned,
    max_failures_in_burst,
    projected_budget_burn,
)
from cfa.incidents.incident import once_in_years
from cfa.incidents.lifecycle import IncidentDetails
from cfa.incidents.source import DetectorKind
from cfa.statistics.attempts import FailedAttempt, Rows
from cfa.statistics.cube import NO_NODE, SIDES, scope_of
from cfa.statistics.objective import failure_ratio_upper_bound, jeffreys_interval
from fivenines_core.model.formatting import join_names, percent, time_of_day
from fivenines_core.model.resources import service_of
from fivenines_core.wire.incident import (
    BlastRadius,
    FailureExample,
    IncidentEvidence,
    IncidentObservers,
    RecoveryEvidence,
    ServerAssessment,
)

MIN_SIDE_RATIO = 0.2
"""Reads or writes are listed as affected if they have at least this fraction of the other side's failures."""


def operations_of(alert: ProbeAlert, context: EvaluationContext) -> tuple[str, ...]:
    """Return the affected operations: ``read``, ``write`` or both.

    An operation that the incident has already listed stays listed for as long as the scope is the same.
    """
    if alert.side is not None:
        return (alert.side,)
    old, scope = alert.incident, scope_of(context.cube.nodes[alert.node])
    reported = old.operations if old is not None and old.scope == scope else ()
    min_failures = MIN_SIDE_RATIO * max((1, *alert.tally.sides.values()))
    affected = tuple(
        side for index, side in enumerate(SIDES) if side in reported or alert.tally.sides[index] >= min_failures
    )
    return affected or SIDES


def evidence_of(alert: ProbeAlert, context: EvaluationContext) -> IncidentEvidence:
    """Return the statistics that support the incident."""
    counts = alert.tally
    low, high = jeffreys_interval(counts.failures, counts.attempts) if counts.attempts else (0.0, 0.0)
    log_evidence = context.evidence_of(alert.node, alert.side)
    return IncidentEvidence(
        failures=counts.failures,
        attempts=counts.attempts,
        share=counts.failure_ratio,
        share_low=low,
        share_high=high,
        log_evidence=log_evidence,
        log_threshold=context.log_threshold,
        hosts=tuple(sorted(counts.bad_hosts)),
        budget_burned=_shown_cost(alert, context),
        would_happen_once_in_years=once_in_years(log_evidence - log(context.updates_per_year)),
    )


def _shown_cost(alert: ProbeAlert, context: EvaluationContext) -> float:
    """Return the alert's cost in the budget that the screens show, which is that of all planned probes.

    A budget at the measured rate would shrink while a zone's canaries are off, and make the outage seem dearer.
    """
    inventory = context.inventory
    planned_rate = 0.0
    for service in {service_of(context.cube.paths[place].resource) for place in alert.tally.failed_places}:
        if service is None:
            planned_rate += inventory.store_probes_per_second
        elif service in inventory.services:
            planned_rate += inventory.services[service].probes_per_second
    return _budget_burned_at(planned_rate or context.region_rate, alert, context)


def budget_burned_by(alert: ProbeAlert, context: EvaluationContext) -> float:
    """Return the fraction of the region's 30-day error budget that the alert has cost so far."""
    return _budget_burned_at(context.region_rate, alert, context)


def _budget_burned_at(probes_per_second: float, alert: ProbeAlert, context: EvaluationContext) -> float:
    scheduled = alert.tally.scheduled
    return budget_burned(scheduled.failures, scheduled.attempts, context.allowed(alert.node), probes_per_second)


def strictest_allowed(alert: ProbeAlert, context: EvaluationContext) -> float:
    """Return the allowed failure ratio of the strictest objective among the scopes in which attempts failed.

    The alert's own scope cannot be used for this, because a scope gets the loosest objective of anything inside it.
    """
    members = np.unique(context.cube.membership[list(alert.tally.failed_places)])
    return min((context.allowed(node) for node in members.tolist() if node != NO_NODE), default=0.0)


def projected_burn_of(alert: ProbeAlert, context: EvaluationContext, rows: Rows) -> float:
    """Return the fraction of the 30-day error budget that will be gone by the time the on-call engineer can act."""
    counts, seconds = alert.tally, context.at - alert.tally.first_failure_at
    rows = rows.compress(rows["at"] >= counts.first_failure_at)  # earlier failures belong to another alert
    inside = rows.compress(scope_mask(context.cube, rows["place"], alert.node, alert.connection, alert.side))
    rate = counts.scheduled.attempts / max(seconds, 1.0)
    # A scope without a budget of its own spends the region's. ``part`` is then its fraction of the region's attempts.
    trend = FailureTrend(
        failures=counts.failures,
        attempts=counts.attempts + counts.tail,
        tail=counts.tail,
        worst=max_failures_in_burst(inside["at"], inside["bad"]),
        seconds=seconds,
        part=1.0 if alert.kind in KINDS_WITH_OWN_BUDGET else min(1.0, rate / max(context.region_rate, 1e-9)),
    )
    return projected_budget_burn(trend, context.allowed(alert.node))


def details_of(alert: ProbeAlert, context: EvaluationContext) -> IncidentDetails:
    """Return the incident's current details.

    If the servers are unhealthy, also store that on the alert, so that the incident still shows it after they recover.
    """
    counts, scope = alert.tally, scope_of(context.cube.nodes[alert.node])
    servers = _assess_servers(alert, scope, context)
    if servers.verdict in ("bad", "silent"):
        alert.servers = servers
    servers = alert.servers or servers
    evidence = evidence_of(alert, context)
    seen_by = IncidentObservers(
        bad=evidence.hosts,
        good=tuple(sorted(set(counts.good_hosts) - set(counts.bad_hosts))),
        untrusted=context.untrusted_hosts,
    )
    outcomes = context.request_outcomes.count_for(_failures_of(alert, context))
    return IncidentDetails(
        source=DetectorKind.TABLE_PROBES,
        scope=scope,
        finding=classify_failure(_failure_breakdown(alert, outcomes), servers),
        fates=dict(sorted(outcomes.items(), key=lambda item: (-item[1], item[0]))),
        connection=alert.connection,
        operations=operations_of(alert, context),
        side=side_of(servers, counts.phases),
        first_failure_at=_first_failure(alert, context),
        summary="; ".join(
            filter(None, (build_summary(alert, context, evidence, servers, seen_by), describe_outcomes(outcomes)))
        ),
        evidence=evidence,
        witnesses=seen_by,
        servers=servers,
        reasons=dict(sorted(counts.reasons.items(), key=lambda item: (-item[1], item[0]))),
        examples=_examples(alert),
        blast_radius=blast_radius(alert, context),
    )


def _examples(alert: ProbeAlert) -> tuple[FailureExample, ...]:
    return msgspec.convert(alert.tally.examples, tuple[FailureExample, ...], from_attributes=True)


def _assess_servers(alert: ProbeAlert, scope: Mapping[str, str], context: EvaluationContext) -> ServerAssessment:
    """Return the status of the servers in scope."""
    # Every router serves these scopes. If the requests got no response, the errors of a router that has its own
    # incident are unrelated to them, so that router's counts are left out.
    excluded_scopes = []
    if alert.kind in ("endpoint", "table", "partition") and is_unanswered(alert.tally.phases):
        for node in context.blamed:
            kind, _ = context.cube.nodes[node]
            if kind in ("router", "zone", "version"):
                excluded_scopes.append(scope_of(context.cube.nodes[node]))
    failures = failures_reaching_servers(_count_recent_failures(alert, context), alert.tally.phases)
    return context.servers.assess(scope, alert.tally.first_failure_at, failures, excluded_scopes)


def recovery_of(alert: ProbeAlert, context: EvaluationContext) -> RecoveryEvidence:
    """Return the evidence that an alert is over."""
    counts = alert.tally
    return RecoveryEvidence(
        last_failure_at=counts.last_failure_at,
        quiet_seconds=max(0.0, context.at - counts.last_failure_received),
        successes=counts.tail,
        hosts=tuple(sorted(counts.tail_hosts)),
        share_at_most=failure_ratio_upper_bound(counts.tail),
    )


def _failures_of(alert: ProbeAlert, context: EvaluationContext) -> list[FailedAttempt]:
    """Return the alert's recent individually reported failures; empty if there are no router outcomes to look up."""
    recent = [f for f in context.failures if f.at >= alert.tally.first_failure_at]
    if not recent or not context.request_outcomes.has_outcomes:
        return []
    path_indices = np.array([f.place for f in recent], np.int32)
    inside = scope_mask(context.cube, path_indices, alert.node, alert.connection, alert.side)
    return [f for f, is_inside in zip(recent, inside.tolist(), strict=True) if is_inside]


def _failure_breakdown(alert: ProbeAlert, outcomes: Mapping[str, int]) -> FailureBreakdown:
    counts = alert.tally
    return FailureBreakdown(
        kind=alert.kind,
        failures=counts.failures,
        wrong=counts.wrong,
        phases=counts.phases,
        reasons=counts.reasons,
        router_outcomes=outcomes,
    )


def _count_recent_failures(alert: ProbeAlert, context: EvaluationContext) -> int:
    rows = context.recent_rows.compress(context.recent_rows["bad"] > 0)
    return int(rows["bad"][scope_mask(context.cube, rows["place"], alert.node, alert.connection, alert.side)].sum())


def _first_failure(alert: ProbeAlert, context: EvaluationContext) -> float:
    """Return the time of the incident's first failure, allowing for results that arrived late."""
    first = alert.tally.first_failure_at
    if context.at - first <= SCAN_WINDOW_SECONDS:  # after that, the preceding attempts are no longer retained
        first = context.failing_since(alert.node, first, context.rows["at"])
    if alert.incident is None:
        return first
    known = alert.incident.first_failure_at
    return min(known, first) if alert.tally.failures else known


def blast_radius(alert: ProbeAlert, context: EvaluationContext) -> BlastRadius:
    """Return what the failed attempts touched, and the fraction of the region's attempts within the alert's scope."""
    paths = [context.cube.paths[path_index] for path_index in alert.tally.failed_places]
    rows = context.recent_rows
    rows = rows.compress(~rows["confirm"])
    inside = scope_mask(context.cube, rows["place"], alert.node, alert.connection, alert.side)
    weight = rows["good"] + rows["bad"]
    total, in_scope = int(weight.sum()), int(weight[inside].sum())
    failing_sides = [SIDES.index(side) for side in operations_of(alert, context)]
    of_operations = int(weight[np.isin(context.cube.side.take(rows["place"]), failing_sides)].sum())
    return BlastRadius(
        checks=_sorted_names(p.check for p in paths),
        operations=_sorted_names(p.operation for p in paths),
        resources=_sorted_names(p.resource for p in paths),
        partitions=len({(p.resource, p.partition) for p in paths if p.partition}),
        share_of_region=round(in_scope / total, 4) if total else 0.0,
        share_of_operations=round(min(1.0, in_scope / of_operations), 4) if of_operations else 0.0,
    )


def build_summary(
    alert: ProbeAlert,
    context: EvaluationContext,
    evidence: IncidentEvidence,
    servers: ServerAssessment,
    seen_by: IncidentObservers,
) -> str:
    """Return the summary: what fails, for whom, how much and since when, then who disagrees and the server status."""
    operations = " and ".join(f"{s}s" for s in operations_of(alert, context))
    connection_text = {None: "", "fresh": " on new connections", "pooled": " on pooled connections"}[alert.connection]
    counted_from = alert.tally.first_failure_at
    first = counted_from if alert.returns else _first_failure(alert, context)
    # If the failure began well before the counts do, say "of the last N attempts", because they cover only its end.
    began_before_counts = counted_from - first >= 10
    since = time_of_day(first if began_before_counts else counted_from)
    the_last = "the last " if began_before_counts else ""
    bounds = f"{percent(evidence.share_low)}–{percent(evidence.share_high)}"
    statistics = f"{evidence.failures:,} of {the_last}{evidence.attempts:,} attempts ({bounds})"
    paths = [context.cube.paths[path_index] for path_index in alert.tally.failed_places]
    zones = join_names(_sorted_names(path.observer_zone for path in paths))
    if not KINDS[alert.kind].pages:
        parts = [
            f"Only {_describe_scope(alert, context)} see {operations} fail{connection_text}: {statistics} since {since} UTC"
        ]
    elif services_of(paths):
        headline = failure_headline(
            scope_of(context.cube.nodes[alert.node]), paths, alert.tally.reasons, _examples(alert)
        )
        parts = [f"{headline}, {percent(evidence.share)} since {since}", f"{statistics} by canaries in {zones}"]
    else:
        parts = [
            f"{_describe_scope(alert, context)} fails {operations}{connection_text} for canaries in {zones}: {statistics} since {since} UTC"
        ]
    if alert.returns:
        parts.append(f"failing again soon after recovering, {alert.returns} time{'s' if alert.returns > 1 else ''} now")
    if seen_by.good:
        parts.append(f"not seen by {', '.join(seen_by.good)}")
    if context.silent_zones:
        parts.append(f"no report from canaries in {join_names(context.silent_zones)}")
    if servers.verdict != "unknown":
        parts.append(f"servers {servers.verdict}: {servers.detail}")
    return "; ".join(parts)


def _describe_scope(alert: ProbeAlert, context: EvaluationContext) -> str:
    family, values = context.cube.nodes[alert.node]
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


def _sorted_names(values: Iterable[str | None]) -> tuple[str, ...]:
    return tuple(sorted({v for v in values if v}))
