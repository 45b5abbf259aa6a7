"""Give the open incidents about services' parts to the services' own alerts (pure).

Releases up to 0.2.0 treated a service's parts like tables, so one incident could take in the parts of several services.
It keeps its id, under which pagers know it, and goes on for the services whose people know of it. A service that joined
it unnoticed, after an acknowledgement or under another service's mute, gets a page of its own, and so does a table.
"""

import msgspec
import numpy as np

from cfa.alerts.model.alert import Alert, AlertState
from cfa.alerts.traffic.coverage import Coverage
from cfa.alerts.traffic.failure_scopes import scope_of_part
from cfa.detectors.traffic.failures.failure import OpenFailure
from cfa.detectors.traffic.model.count_table import RequestSums
from cfa.detectors.traffic.model.report import TrafficSeries
from cfa.detectors.traffic.service import ServiceTraffic
from cfa.engine.evaluator_state import EvaluatorState
from cfa.incidents.incident import Incident
from cfa.migrations.snapshots.regrouping import regroup
from cfa.statistics.count_policy import TICK_SECONDS
from cfa.statistics.paging_limits import SHORTEST, WINDOWS, serious_share
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.resources import STORE, service_of, without_owner
from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.categories import Source
from fivenines_core.wire.scope import Scope
from fivenines_core.wire.traffic import FailedShare, FailingTraffic, TrafficSource
lazy from cfa.engine.dynamodb_wiring import (
    THIRTY_DAYS,
    VANTAGES,
    CounterAlert,
    CounterSet,
    RequestFailureDetector,
    first_failing_slot,
)


def move_part_incidents(evaluator: EvaluatorState) -> None:
    """Take the alerts about parts out of the trackers for tables."""
    if evaluator.slow:
        _take_alerts_of_parts(evaluator.slow, evaluator.config.inventory)  # ``slow_incidents`` finds theirs in triage
    if evaluator.counters is None:
        return
    counter_set = evaluator.counters.counter_set
    for old in _take_alerts_of_parts(evaluator.counters, evaluator.config.inventory):
        assert old.incident is not None
        known = _services_known_to_reader(old, evaluator.triage.view(old.incident), counter_set)
        services = filter(evaluator.config.inventory.has_traffic_alert, known)
        if alerts := [_to_alert(evaluator, old, service, counter_set) for service in services]:
            regroup(evaluator, old.incident, alerts)


def _take_alerts_of_parts(detector: RequestFailureDetector, inventory: Inventory) -> list[CounterAlert]:
    """Remove the alerts about parts, and return those with an incident. Nobody knows of the others."""
    counter_set = detector.counter_set

    def has_part(alert: CounterAlert) -> bool:
        return any(inventory.has_traffic_alert(service_of(name)) for name in counter_set.names_of(alert.rows))

    of_parts = [alert for alert in detector.alerts.open if has_part(alert)]
    detector.alerts.open = [alert for alert in detector.alerts.open if not has_part(alert)]
    if of_parts:
        # The roll-ups of tables have gathered evidence from these failures.
        counter_set.rollups.reset_evidence(np.arange(counter_set.rollups.rows))
    return [alert for alert in of_parts if alert.incident]


def _to_alert(evaluator: EvaluatorState, old: CounterAlert, service: str, counter_set: CounterSet) -> Alert:
    """Open the failures of a service's parts in the detector for traffic, and return the service's alert for them.

    Their figures need only be plausible, because the next counts replace them.
    """
    assert old.incident is not None
    is_page = old.incident.severity == "page"
    source: TrafficSource = "servers" if VANTAGES[old.vantage] is Source.SERVER else "clients"
    parts = sorted(map(without_owner, counter_set.names_of(_rows_of_services(old, {service}, counter_set))))
    allowed = 1.0 - evaluator.config.inventory.services[service].objective
    traffic = evaluator.require_traffic().state().services.setdefault(service, ServiceTraffic()).source(source)
    traffic.requested_at = old.requested_at
    # What was a ticket is a ticket for standing errors now.
    failures = traffic.tracked.failures if is_page else traffic.tracked.standing
    for part in parts:
        traffic.tracked.history.columns.setdefault(part, len(traffic.tracked.history.columns))
        failures[part] = _failure(old, float(serious_share(allowed, WINDOWS[SHORTEST].seconds)))

    only_part = parts[0] if len(parts) == 1 else None
    monitor = evaluator.alerts.monitors.of(service)
    rule = monitor.joint if is_page else monitor.standing
    rule.alert = rule.alert or Alert(
        service=service,
        kind="outage" if is_page else "standing",
        started_at=old.incident.first_failure_at,
        severity=old.incident.severity,
        state=AlertState.FIRING,
        has_fired=True,
        reason=old.incident.reason,
        scope=scope_of_part(service, only_part) if only_part else Scope(service=service),
        failing=[scope_of_part(service, part) for part in parts],
        traffic=FailingTraffic(
            since=old.since,
            sources=(FailedShare(source, old.failure_ratio),),
            only_part=only_part,
            is_standing=not is_page,
        ),
    )
    if is_page:
        monitor.joint.parts = sorted({*monitor.joint.parts, *parts})
        # People know of these parts at this share. Anything further or worse is news.
        known = {"news": 0, "known": {"share": old.failure_ratio, "requests": old.attempts}}
        covered = {TrafficSeries(source, part): known for part in parts}
        monitor.joint.coverage = msgspec.convert({"covered": covered}, Coverage)
    else:
        monitor.standing.told_at = evaluator.at
    return rule.alert


def _failure(old: CounterAlert, limit: float) -> OpenFailure:
    return OpenFailure(
        found_at=old.since,
        limit=min(limit, old.failure_ratio),  # below today's limit, it would count as healthy
        first_count=(old.since, old.since + TICK_SECONDS),
        last_count=(old.failed_at - TICK_SECONDS, old.failed_at),
        failed_at=old.failed_at,
        traced_to=old.since,
        worked_at=old.since,
        is_due=True,
        counted=RequestSums(old.attempts, old.bad),
        recent_share=old.failure_ratio,
    )


def _owner(table: str) -> str:
    """Return the service of a part, or ``STORE`` for a database table."""
    return service_of(table) or STORE


def _services_named(incident: Incident) -> set[str]:
    """Return the services that an incident's messages are about. Mutes are matched against these alone."""
    if "service" in incident.scope:
        return {incident.scope["service"]}
    if "table" in incident.scope:
        return {_owner(incident.scope["table"])}
    if "group" in incident.scope:
        return {STORE}
    return {_owner(table) for table in incident.blast_radius.resources}


def _rows_of_services(alert: CounterAlert, services: set[str], counter_set: CounterSet) -> Ints:
    return alert.rows[[_owner(table) in services for table in counter_set.names_of(alert.rows)]]


def _services_known_to_reader(alert: CounterAlert, incident: Incident, counter_set: CounterSet) -> list[str]:
    """Return the services that an incident names, less those that joined it after it was acknowledged."""
    services = sorted(_services_named(incident))
    if incident.acknowledged_at is None or len(services) <= 1:
        return services
    # The time at which a service joined was not stored, so it is estimated. A service was named in the first event
    # after it had begun to fail. It is therefore known if it began to fail before the last event up to the
    # acknowledgement.
    assert alert.incident is not None
    event_times = [entry.at for entry in alert.incident.timeline if entry.at <= incident.acknowledged_at]
    last_event_at = max(event_times, default=incident.opened_at)
    starts = {
        service: _failing_since(_rows_of_services(alert, {service}, counter_set), alert.since, counter_set)
        for service in services
    }
    # The starts are estimates, so half a tick is taken off as a margin. The first service to fail is known in any case.
    known_until = max(last_event_at - TICK_SECONDS / 2, min(starts.values()))
    return [service for service in services if starts[service] <= known_until]


def _failing_since(rows: Ints, not_before: float, counter_set: CounterSet) -> float:
    """Estimate from their counts when ``rows`` began to fail."""
    slots = list(counter_set.tables.rings.recent_slots(THIRTY_DAYS, rows))
    # Drop the slots before the one in which ``not_before`` lies.
    begun_earlier = sum(at <= not_before for at, _, _ in slots)
    slots = slots[max(begun_earlier - 1, 0) :]
    if not any(bad for _, _, bad in slots):
        return float(counter_set.at or not_before)
    first = first_failing_slot(counter_set, rows, slots)
    start, _, failures = slots[first]
    # The estimate below needs the next slot's width, and so the start of the slot after that.
    if first + 2 >= len(slots):
        return start
    # Old slots are minutes or hours wide. Assume that the first slot's failures came at the next slot's rate, and
    # count back from the first slot's end.
    end, _, next_failures = slots[first + 1]
    failures_per_second = max(next_failures, 1) / max(slots[first + 2].at - end, TICK_SECONDS)
    return max(start, end - failures / failures_per_second)
