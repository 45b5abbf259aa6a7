"""Build the details of an incident from the alerts of its services (pure)."""

from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from typing import Literal

from cfa.detectors.checks.alert import BLIP, MAX_EXAMPLES, RECOVERED, RECOVERY_REASONS, Alert, AlertState
from cfa.detectors.checks.record import RecordedOutage
from cfa.detectors.checks.results import StillHealthy
from cfa.detectors.servers.finding import FailureBreakdown, classify_failure
from cfa.detectors.servers.server_view import side_of
from cfa.incidents.lifecycle import IncidentDetails
from cfa.messages.checks import PARTIAL_REASONS
from cfa.messages.description import example_of, failure_phrase, on_request
from cfa.statistics.objective import Objective, failure_ratio_upper_bound, jeffreys_interval
from fivenines_core.model.formatting import duration, join_names, percent, time_of_day
from fivenines_core.model.inventory import BUDGET_SECONDS, Inventory
from fivenines_core.wire.incident import (
    AffectedService,
    BlastRadius,
    FailureExample,
    IncidentEvidence,
    IncidentObservers,
    RecoveryEvidence,
    ServerAssessment,
)

NO_SERVERS = ServerAssessment()
MAX_NAMES = 3
"""A summary names this many services, and counts them if there are more."""


def affected_service(alert: Alert) -> AffectedService:
    """Return a service's part in an incident. A ticket waits for no ``page_after`` of the services that it names."""
    state: Literal["pending", "failing", "recovered"] = "recovered" if alert.state is AlertState.HEALTHY else "failing"
    if alert.state is AlertState.PENDING and alert.kind == "outage":
        state = "pending"
    checks = tuple(sorted({check for check, _ in alert.targets} or alert.counts.checks))
    return AffectedService(
        service=alert.service,
        state=state,
        scope=alert.scope,
        checks=checks,
        was_due=alert.has_fired or alert.kind != "outage",
        note=alert.note,
        since=alert.started_at,
        until=alert.ended_at,
        earlier=tuple(alert.earlier),
        down_since=_down_since(alert),
        returns=alert.returns,
        end_reason=alert.end_reason,
        recovered_at=alert.recovered_at,
    )


def recorded_outage(alert: Alert, at: float) -> RecordedOutage:
    """Return an alert's downtime up to its end, or up to ``at``. What one location alone saw lies in that zone."""
    locations = alert.counts.locations
    return RecordedOutage(
        id=f"{alert.started_at:.3f} {alert.kind} {alert.service}",
        service=alert.service,
        started_at=alert.started_at,
        stretches=alert.stretches(at),
        incident=alert.incident_id,
        summary=_how_it_fails([alert]),
        scope=({"zone": min(locations)} if len(locations) == 1 else {}) | (alert.downtime.scope or {}),
        hosts=tuple(alert.counts.failing_hosts) if alert.kind == "outage" else (),
        is_blip=alert.end_reason == BLIP,
        is_ongoing=alert.ended_at is None and alert.recovered_at is None,
    )


def plain_details(alerts: Sequence[Alert]) -> IncidentDetails:
    """Return the least that a page needs, for alerts that could not be described."""
    services = tuple(alert.service for alert in alerts)
    return IncidentDetails(
        scope={"service": services[0]},
        operations=("read",),
        side="client",
        first_failure_at=min(alert.started_at for alert in alerts),
        summary=f"{', '.join(services)}: checks fail",
        services=services,
        affected=tuple(replace(affected_service(alert), summary="checks fail") for alert in alerts),
    )


def _down_since(alert: Alert) -> float:
    """Return the start of an alert's total outage, or 0 if only some probes fail."""
    if alert.reason not in PARTIAL_REASONS:
        return alert.started_at
    return alert.down_span[0] if alert.down_span else 0.0


class IncidentWriter:
    """Describes alerts. It needs the inventory for dependencies and error budgets, and a way to look up what still works."""

    def __init__(
        self,
        region: str,
        inventory: Inventory,
        objective: Objective,
        still_healthy: Callable[[Alert], StillHealthy],
        now: Callable[[], float],
    ) -> None:
        self._still_healthy, self._now = still_healthy, now
        self._region, self._inventory, self._objective = region, inventory, objective

    def details(self, alerts: Sequence[Alert], ended: Sequence[Alert] = ()) -> IncidentDetails:
        """Return the details of an incident with these open and ``ended`` alerts. The open ones set the scope."""
        subjects, cause = self._cause_first(alerts or ended)
        everything = [*subjects, *(ended if alerts else ())]
        reasons, evidence = _total(alert.counts.reasons for alert in everything), self._evidence(everything)
        phases: dict[str | None, int] = {
            name or None: count for name, count in _total(alert.counts.phases for alert in everything).items()
        }
        wrong = sum(alert.counts.wrong_responses for alert in everything)
        breakdown = FailureBreakdown(
            kind="observer_zone" if subjects[0].location else "service",
            failures=evidence.failures,
            wrong=wrong,
            phases=phases,
            reasons=reasons,
            router_outcomes={},
        )
        services = tuple(alert.service for alert in everything)
        checks = tuple(sorted({check for alert in everything for check in alert.counts.checks}))
        succeeding = _total(alert.counts.succeeding_hosts for alert in everything)
        scope = self._scope(subjects)
        details = IncidentDetails(
            scope=scope,
            finding=classify_failure(breakdown, NO_SERVERS),
            operations=("read",),
            side=side_of(NO_SERVERS, phases),
            first_failure_at=min(alert.started_at for alert in everything),
            summary=_summary(_headline(subjects, cause, scope), subjects, everything, evidence),
            evidence=evidence,
            witnesses=IncidentObservers(bad=evidence.hosts, good=tuple(sorted(set(succeeding) - set(evidence.hosts)))),
            servers=NO_SERVERS,
            reasons=reasons,
            examples=tuple(_examples(subjects)[:MAX_EXAMPLES]),
            blast_radius=BlastRadius(endpoints=checks, operations=("check",), tables=tuple(sorted(services))),
            services=services,
            checks=checks,
            cause=cause.service if cause else None,
            affected=tuple(map(self.part_of, everything)),
        )
        if not alerts:
            details["recovery"] = _recovery(ended)
        return details

    def part_of(self, alert: Alert) -> AffectedService:
        """Return a service's part in an incident, with how it fails and what still works."""
        counts, example, healthy = alert.counts, _typical_failure([alert]), self._still_healthy(alert)
        return replace(
            affected_service(alert),
            summary=_how_it_fails([alert]),
            budget_burned=self._budget_burned(alert),
            downtime_seconds=None if alert.location else alert.downtime_seconds(self._now()),
            failures=counts.failures,
            attempts=counts.attempts,
            reason=example.reason if example else "",
            status=example.status if example else None,
            address=counts.endpoints[0] if len(counts.endpoints) == 1 else None,
            locations=tuple(sorted(counts.locations)),
            healthy_checks=healthy.checks,
            healthy_addresses=healthy.addresses,
            healthy_locations=healthy.locations,
        )

    def _cause_first(self, alerts: Sequence[Alert]) -> tuple[list[Alert], Alert | None]:
        """Sort alerts by how many of the others need their service, and return the one that all others need, if any."""
        dependents = Counter(name for alert in alerts for name in self._inventory.needed_by(alert.service))
        ordered = sorted(alerts, key=lambda alert: (-dependents[alert.service], alert.service))
        is_cause = len(alerts) > 1 and dependents[ordered[0].service] == len(alerts) - 1 and not ordered[0].location
        return ordered, ordered[0] if is_cause else None

    def _scope(self, alerts: Sequence[Alert]) -> dict[str, str]:
        if all(alert.scope == alerts[0].scope for alert in alerts):
            return alerts[0].scope
        zones = {alert.scope.get("zone", "") for alert in alerts}
        return {"zone": min(zones)} if len(zones) == 1 and min(zones) else {"region": self._region}

    def _evidence(self, alerts: Sequence[Alert]) -> IncidentEvidence:
        failures, attempts = (
            sum(alert.counts.failures for alert in alerts),
            sum(alert.counts.attempts for alert in alerts),
        )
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
        """Return the fraction of its own service's budget that an alert has spent."""
        service, counts = self._inventory.services.get(alert.service), alert.counts
        if service is not None and service.budget_failures:
            return counts.planned_failures / service.budget_failures
        failing_seconds = (
            max(0.0, counts.last_failure_at - alert.started_at) * counts.failures / max(1, counts.attempts)
        )
        return failing_seconds / (max(1e-12, self._objective.allowed(alert.service)) * BUDGET_SECONDS)


def _total(counts: Iterable[dict[str, int]]) -> dict[str, int]:
    """Add up counts by name, and sort them with the most frequent first."""
    total = Counter[str]()
    for by_name in counts:
        total.update(by_name)
    return dict(sorted(total.items(), key=lambda item: (-item[1], item[0])))


def _examples(alerts: Sequence[Alert]) -> list[FailureExample]:
    """Return each service's latest failure first, and then the others."""
    return [
        alert.counts.examples[rank]
        for rank in range(MAX_EXAMPLES)
        for alert in alerts
        if rank < len(alert.counts.examples)
    ]


def _typical_failure(alerts: Sequence[Alert]) -> FailureExample | None:
    """Return the latest failure with the most frequent reason, from a check that still fails if there is one."""
    examples, checks = _examples(alerts), {check for alert in alerts for check, _ in alert.targets}
    examples = [example for example in examples if example.endpoint in checks] or examples
    reasons = _total(alert.counts.reasons for alert in alerts)
    return next((example for reason in reasons if (example := example_of(reason, examples))), None)


def _how_it_fails(alerts: Sequence[Alert]) -> str:
    """Return a text such as ``HTTP 500 on POST /orders``. It counts the checks only if they fail alike."""
    if (typical := _typical_failure(alerts)) is None:
        return ""
    response, examples = failure_phrase(typical.reason, [typical]), _examples(alerts)
    checks = {check for alert in alerts for check, _ in alert.targets}
    alike = {each.endpoint for each in examples if failure_phrase(each.reason, [each]) == response}
    if any(example.endpoint in checks - alike for example in examples):
        return f"{response}{on_request([typical])}, among other failures"
    return f"{response} on {len(checks)} checks" if len(checks) > 1 else response + on_request([typical])


def _names(alerts: Sequence[Alert]) -> str:
    return join_names(alert.service for alert in alerts) if len(alerts) <= MAX_NAMES else f"{len(alerts)} services"


def _headline(alerts: Sequence[Alert], cause: Alert | None, scope: dict[str, str]) -> str:
    first = alerts[0]
    if first.location:
        return f"{first.location} cannot reach {_names(alerts)}: {_how_it_fails(alerts)}"
    if cause is not None:
        verb = "fails" if len(alerts) == 2 else "fail"
        return f"{cause.service}: {_how_it_fails([cause])}, and {_names(alerts[1:])} {verb} with it"
    if "region" in scope:
        return f"{_names(alerts)} in region {scope['region']}: {_how_it_fails(alerts)}"
    addresses = {
        endpoint if endpoint == scope.get("router") else endpoint.rpartition(":")[0].strip("[]")
        for alert in alerts
        for endpoint in alert.counts.endpoints
    }
    place = (f", {scope['zone']}" if "zone" in scope else "") + (f" ({min(addresses)})" if len(addresses) == 1 else "")
    return f"{_names(alerts)}{place}: {_how_it_fails(alerts)}"


def _summary(headline: str, subjects: Sequence[Alert], everything: Sequence[Alert], evidence: IncidentEvidence) -> str:
    """Return the headline with the failure ratio or the duration, and then clauses with the remaining facts."""
    started_at, first = min(alert.started_at for alert in everything), subjects[0]
    if first.ended_at is None:
        lead = f"{headline}, {percent(evidence.share)} since {time_of_day(started_at)}"
    else:
        outcome = "back" if first.end_reason in RECOVERY_REASONS else "closed"
        lead = f"{headline}, {outcome} after {duration(max(alert.ended_at or 0.0 for alert in subjects) - started_at)}"
    locations = join_names(sorted({name for alert in everything for name in alert.counts.locations}))
    clauses = [lead, f"{evidence.failures} of {evidence.attempts} attempts by canaries in {locations}"]
    if len(subjects) > MAX_NAMES:
        clauses.append(f"services {', '.join(alert.service for alert in subjects[:20])}{' …' * (len(subjects) > 20)}")
    if recovered := everything[len(subjects) :]:
        clauses.append(f"no longer failing: {_names(recovered)}")
    return "; ".join([*clauses, *dict.fromkeys(alert.note for alert in subjects if alert.note)])


def _recovery(alerts: Sequence[Alert]) -> RecoveryEvidence:
    """Return what was seen after the last failure. An alert that an operator closed may have no success to show."""
    successes = sum(alert.counts.successes_since for alert in alerts)
    return RecoveryEvidence(
        last_failure_at=max(alert.counts.last_failure_at for alert in alerts),
        quiet_seconds=min(_quiet_seconds(alert) for alert in alerts),
        successes=successes,
        hosts=tuple(sorted({host for alert in alerts for host in alert.counts.succeeding_hosts})),
        share_at_most=failure_ratio_upper_bound(successes),
    )


def _quiet_seconds(alert: Alert) -> float:
    if alert.has_fired and alert.end_reason == RECOVERED:
        return alert.recovery_seconds
    return max(0.0, (alert.ended_at or 0.0) - alert.counts.last_failure_at)
