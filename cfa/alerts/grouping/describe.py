"""Build the details of an incident from the alerts of its services (pure).

An incident may hold the alerts of several services. Each service has its own entry in the incident, an
``AffectedService``.
"""

from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import replace

from cfa.alerts.grouping.describe_slowness import slow_details
from cfa.alerts.model.affected import affected_service
from cfa.alerts.model.alert import MAX_EXAMPLES, Alert
from cfa.alerts.model.summary import (
    examples_of,
    faults_of,
    headline,
    how_it_fails,
    summary,
    total_counts,
    typical_failure,
)
from cfa.alerts.per_service.alert_figures import AlertFigures
from cfa.detectors.diagnosis.finding import FailureBreakdown, classify_failure
from cfa.detectors.diagnosis.server_view import side_of
from cfa.incidents.lifecycle import IncidentDetails
from cfa.incidents.recovery_reasons import BLIP, RECOVERED
from cfa.incidents.source import DetectorKind
from cfa.messages.traffic import REQUESTS_FAIL
from cfa.statistics.objective import Objective, failure_ratio_upper_bound, jeffreys_interval
from cfa.uptime.record import RecordedOutage
from fivenines_core.model.inventory import BUDGET_SECONDS, Inventory
from fivenines_core.wire.incident import (
    AffectedService,
    BlastRadius,
    IncidentEvidence,
    IncidentObservers,
    RecoveryEvidence,
    ServerAssessment,
)
from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.scope import Scope
from fivenines_core.wire.traffic import TRAFFIC_STOPPED

NO_SERVERS = ServerAssessment()
"""Checks see a service only from outside, so their incidents have no evidence from its servers."""


def recorded_outage(alert: Alert, at: float) -> RecordedOutage:
    """Return an alert's downtime for the uptime record, up to the alert's end or else up to ``at``.

    If only one location saw the failures, that location is recorded as their zone, unless the failing targets have a
    zone of their own in common.
    """
    scope = {}
    if len(alert.counts.locations) == 1:
        (scope["zone"],) = alert.counts.locations
    scope_of_failing_targets = alert.downtime.scope or {}
    scope |= scope_of_failing_targets
    return RecordedOutage(
        id=f"{alert.started_at:.3f} {alert.kind} {alert.service}",
        service=alert.service,
        started_at=alert.started_at,
        stretches=alert.stretches(at),
        incident=alert.incident_id,
        summary=how_it_fails([alert]),
        scope=scope,
        # The hosts are kept so that the outage can be retracted if one of them had lost its network.
        hosts=tuple(alert.counts.failing_hosts) if alert.kind == "outage" else (),
        is_blip=alert.end_reason == BLIP,
        is_ongoing=alert.ended_at is None and alert.recovered_at is None,
    )


def plain_details(alerts: Sequence[Alert]) -> IncidentDetails:
    """Return the least that a page needs. This is the fallback if building the full details raises an exception."""
    services = tuple(alert.service for alert in alerts)
    return IncidentDetails(
        source=DetectorKind.CHECKS,
        scope=Scope(service=services[0]),  # a scope can name only one; ``services`` lists them all
        operations=("read",),
        side="client",
        first_failure_at=min(alert.started_at for alert in alerts),
        summary=f"{', '.join(services)}: checks fail",
        services=services,
        affected=tuple(replace(affected_service(alert), summary="checks fail") for alert in alerts),
    )


class IncidentWriter:
    """Describes alerts as the details of an incident.

    The inventory says which services need which, and gives their error budgets. ``figures_of`` looks an alert up in its
    service's results and in the uptime record.
    """

    def __init__(
        self,
        region: str,
        inventory: Inventory,
        objective: Objective,
        figures_of: Callable[[Alert], AlertFigures],
    ) -> None:
        self._region = region
        self._inventory = inventory
        self._objective = objective
        self._figures_of = figures_of

    def details(self, alerts: Sequence[Alert], ended: Sequence[Alert] = ()) -> IncidentDetails:
        """Return the details of an incident with these open and ``ended`` alerts."""
        first = (alerts or ended)[0]
        if first.slowness:  # it shares its incident with no other alert
            return slow_details(first, first.slowness)
        # The headlined alerts set the scope and the headline. They are the open ones, or else the ended ones.
        headlined, cause = self._cause_first(alerts or ended)
        recovered = ended if alerts else ()
        everything = [*headlined, *recovered]

        scope = self._scope(headlined)
        evidence = self._evidence(everything)
        reasons = total_counts(alert.counts.reasons for alert in everything)
        phase_counts = total_counts(alert.counts.phases for alert in everything)
        # A phase is the step at which a probe failed. The counts use "" for an unknown one, and the breakdown None.
        phases: dict[str | None, int] = {phase or None: count for phase, count in phase_counts.items()}
        # An alert has a ``location`` only if the problem is that this location cannot reach the service.
        is_about_location = bool(headlined[0].location)
        breakdown = FailureBreakdown(
            kind="observer_zone" if is_about_location else "service",
            failures=evidence.failures,
            wrong=sum(alert.counts.wrong_responses for alert in everything),
            phases=phases,
            reasons=reasons,
            router_outcomes={},
        )
        services = tuple(alert.service for alert in everything)
        checks = tuple(sorted({check for alert in everything for check in alert.counts.checks}))
        succeeding_hosts = {host for alert in everything for host in alert.counts.succeeding_hosts}
        affected = tuple(self.entry_with_figures(alert) for alert in everything)
        ended_at = max(each.until or NEVER for each in affected)
        # These fields also describe database incidents. For checks, the ``resources`` are the services, and the
        # operations are fixed values.
        details = IncidentDetails(
            source=DetectorKind.CHECKS,
            category="availability",  # the incident may have begun with slow responses
            slow_ms=None,
            scope=scope,
            finding=classify_failure(breakdown, NO_SERVERS),
            operations=("read",),
            side=side_of(NO_SERVERS, phases),
            first_failure_at=min(alert.started_at for alert in everything),
            summary=summary(headline(headlined, cause, scope), headlined, recovered, evidence, ended_at),
            evidence=evidence,
            witnesses=IncidentObservers(bad=evidence.hosts, good=tuple(sorted(succeeding_hosts - set(evidence.hosts)))),
            servers=NO_SERVERS,
            reasons=reasons,
            examples=tuple(examples_of(headlined)[:MAX_EXAMPLES]),
            blast_radius=BlastRadius(checks=checks, operations=("check",), resources=tuple(sorted(services))),
            services=services,
            checks=checks,
            faults=faults_of(everything),
            cause=cause.service if cause else None,
            affected=affected,
        )
        # So far, ``side``, ``servers`` and ``finding`` say only what the checks have seen.
        _add_traffic(details, everything)
        has_ended = not alerts
        if has_ended:
            details["recovery"] = _recovery(ended)
        return details

    def entry_with_figures(self, alert: Alert) -> AffectedService:
        """Return a service's entry in an incident, with how it fails and what still works."""
        counts = alert.counts
        example = typical_failure([alert])
        figures = self._figures_of(alert)
        healthy = figures.healthy
        reason = example.reason if example else ""
        if alert.only_traffic:
            reason = TRAFFIC_STOPPED if alert.only_traffic.has_stopped else REQUESTS_FAIL
        return replace(
            affected_service(alert),
            until=figures.until,
            summary=how_it_fails([alert]),
            budget_burned=self._budget_burned(alert),
            # A service that only one location cannot reach is not down. Standing errors are no outage either.
            downtime_seconds=None if alert.kind in ("location", "standing", "silent") else figures.downtime_seconds,
            earlier_downtime_seconds=figures.earlier_downtime_seconds,
            unwatched_seconds=figures.unwatched_seconds,
            blip_seconds=alert.blip_seconds,
            worsening=figures.worsening,
            traffic=figures.traffic,
            failures=alert.failures,
            attempts=alert.attempts,
            reason=reason,
            status=example.status if example else None,
            address=counts.addresses[0] if len(counts.addresses) == 1 else None,
            locations=tuple(sorted(counts.locations)),
            healthy_checks=healthy.checks,
            healthy_addresses=healthy.addresses,
            healthy_locations=healthy.locations,
        )

    def _cause_first(self, alerts: Sequence[Alert]) -> tuple[list[Alert], Alert | None]:
        """Return the alerts with the most needed service first, and the alert that is their cause, if there is one.

        An alert is the cause if all the other services need its service. If shop and blog both need db, and all three
        fail, db comes first and is the cause.
        """
        dependents = Counter(name for alert in alerts for name in self._inventory.dependencies_of(alert.service))

        def rank(alert: Alert) -> tuple[bool, int, str]:
            # A service that works again, and is only being watched, is not the one to start with.
            is_watched = alert.recovered_at is not None and alert.returns is not None
            return is_watched, -dependents[alert.service], alert.service

        ordered = sorted(alerts, key=rank)
        first = ordered[0]
        is_needed_by_all_others = len(alerts) > 1 and dependents[first.service] == len(alerts) - 1
        # If a single location cannot reach these services, the cause is that location and not one of the services.
        if is_needed_by_all_others and not first.location:
            return ordered, first
        return ordered, None

    def _scope(self, alerts: Sequence[Alert]) -> Scope:
        """Return the scope that all alerts have in common, or else their common zone, or else the region."""
        first = alerts[0].scope
        if all(alert.scope == first for alert in alerts):
            return first
        if first.zone and all(alert.scope.zone == first.zone for alert in alerts):
            return Scope(zone=first.zone)
        return Scope(region=self._region)

    def _evidence(self, alerts: Sequence[Alert]) -> IncidentEvidence:
        failures = sum(alert.failures for alert in alerts)
        attempts = sum(alert.attempts for alert in alerts)
        # The confidence interval of the share of attempts that fail.
        low, high = jeffreys_interval(failures, attempts) if attempts else (0.0, 0.0)
        return IncidentEvidence(
            failures=failures,
            attempts=attempts,
            share=failures / max(1, attempts),
            share_low=low,
            share_high=high,
            hosts=tuple(sorted({host for alert in alerts for host in alert.counts.failing_hosts})),
            budget_burned=max(map(self._budget_burned, alerts)),
        )

    def _budget_burned(self, alert: Alert) -> float:
        """Return the fraction of its service's 30-day error budget that an alert has spent."""
        counts = alert.counts
        service = self._inventory.services.get(alert.service)
        if service is not None and service.budget_failures and not alert.only_traffic:
            # The budget is in scheduled probes, so the extra ones that confirm a failure do not spend it.
            return counts.planned_failures / service.budget_failures
        # The rate of real requests, or of an unlisted service's probes, is unknown. The budget is estimated in time.
        lasted_seconds = max(0.0, alert.last_failure_at - alert.started_at)
        failing_seconds = lasted_seconds * alert.failures / max(1, alert.attempts)
        allowed_ratio = max(1e-12, self._objective.allowed(alert.service))  # an objective of 100 % allows 0
        allowed_seconds = allowed_ratio * BUDGET_SECONDS
        return failing_seconds / allowed_seconds


def _add_traffic(details: IncidentDetails, alerts: Sequence[Alert]) -> None:
    """Say whether servers, clients or both see the failure, if real requests are part of it."""
    traffic = [alert.traffic for alert in alerts if alert.traffic and not alert.traffic.has_stopped]
    sources = {source.name for each in traffic for source in each.sources}
    do_checks_fail = not all(alert.only_traffic for alert in alerts)
    if "servers" in sources:
        details["side"] = "both" if do_checks_fail or "clients" in sources else "server"
        details["servers"] = ServerAssessment(verdict="bad", detail="they count failed requests")
    elif traffic and all("servers" in each.healthy_sources for each in traffic):
        details["servers"] = ServerAssessment(verdict="ok", detail="their own counts do not show it")
    elif not traffic and not do_checks_fail:  # requests have stopped on their way to the servers
        details["side"] = "client"
    if not do_checks_fail:
        # Real requests fail but no check does, so the checks do not cover what is broken.
        details["finding"] = "not_covered"


def _recovery(alerts: Sequence[Alert]) -> RecoveryEvidence:
    """Return what was seen after the last failure. An alert that an operator closed may have no success to show."""
    successes = sum(alert.counts.successes_since for alert in alerts)
    return RecoveryEvidence(
        last_failure_at=max(alert.last_failure_at for alert in alerts),
        quiet_seconds=min(_quiet_seconds(alert) for alert in alerts),
        successes=successes,
        hosts=tuple(sorted({host for alert in alerts for host in alert.counts.succeeding_hosts})),
        share_at_most=failure_ratio_upper_bound(successes),
    )


def _quiet_seconds(alert: Alert) -> float:
    """Return for how long the service is known to have gone without a failure when its alert ended."""
    # If an alert fired and then recovered, its ended_at is only the start of the recovery. The service then had to
    # work for recovery_seconds.
    if alert.has_fired and alert.end_reason == RECOVERED:
        return alert.recovery_seconds
    return max(0.0, (alert.ended_at or NEVER) - alert.last_failure_at)
