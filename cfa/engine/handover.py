"""Hand the findings about checks, traffic and slowness over to the services' alerts and to the uptime record (pure).

The detectors know neither the alerts nor each other. What one of them needs of the rest, it gets here as a value.
The work for each service runs behind the fault barrier, so that an exception does not reach another service.
"""

from collections.abc import Iterable
from functools import partial
from itertools import chain
from math import inf
from typing import NamedTuple

from cfa.alerts.model.alert import Alert
from cfa.alerts.traffic.joint import JointRule
from cfa.detectors.traffic.model.report import KnownOfService, TrafficReport
from cfa.engine.adding_leads import with_leads, with_standing_leads
from cfa.engine.evaluator_state import EvaluatorState
from cfa.engine.failing_times import follow_failing_times, record_past_times
from cfa.incidents.incident import IncidentEvent
from cfa.uptime.record import StoppedTime
from fivenines_core.wire.series import FeedEntry, PartReadings, Reading
lazy from cfa.detectors.slow.detector import SlowDetector
lazy from cfa.detectors.traffic.detector import TrafficDetector


class _Found(NamedTuple):
    """What the services have shown in one tick. It goes on record once the alerts have been grouped into incidents."""

    reports: dict[str, TrafficReport]
    """The current failures, by service."""
    late: list[tuple[Alert, TrafficReport]]
    """The outages that were over before their counts arrived, each with its alert."""


def ingest_checks(state: EvaluatorState, entry: FeedEntry, at: float) -> list[IncidentEvent]:
    """Apply the report of a canary host, and return the resulting incident events."""
    findings = state.checks.ingest(entry, at)
    state.recorder.record_report(at)
    for finding in findings:
        if not finding.successes and not finding.failures:
            continue  # a probe that was never made has watched nothing
        probed = finding.probed
        try:
            state.recorder.record_result(probed.service, probed.check, finding.second, at)
        except Exception as error:  # noqa: BLE001 -- the barrier reports it
            state.faults.handle(f"service {probed.service}", error)
    return state.alerts.follow_checks(findings, at)


def ingest_traffic(state: EvaluatorState, entry: FeedEntry, at: float) -> None:
    """Pass an entry's counts to the detector for traffic, which judges them at the next tick."""
    # The detector returns the times that the entry's counts cover, which the uptime record needs.
    for service, since, until, has_late_failures, is_redated, counted_by in state.require_traffic().ingest(entry, at):
        if is_redated:  # its writer is behind, so its counts were judged as if they were from this time
            state.faults.run(f"service {service}", state.recorder.record_redated, service, since, until)
            continue
        state.faults.run(f"service {service}", state.recorder.record_traffic, service, since, until)
        if has_late_failures:
            state.faults.run(f"service {service}", state.recorder.record_late_count, service, since, until)
        if counted_by:
            state.faults.run(f"service {service}", state.recorder.record_pushed, service, counted_by, since, until)
    if entry.tallies:
        state.lead_faults.run("leads", state.tallies.ingest, entry, at)
    if entry.targets:
        state.recorder.record_receiving(at)
    for target in entry.targets:
        if target.is_log:
            state.recorder.record_log(target.service, at, can_be_read=target.up)
        if target.progress:
            state.recorder.record_progress(target.service, target.target, target.progress, at)
    for reading in entry.readings:
        # A probe may fail with a status below 500, which the servers count as a success. The recorder notes those
        # times.
        if reading.failures:
            state.faults.run(f"service {reading.series.resource}", state.recorder.record_refusals, reading)
    counts: Iterable[Reading | PartReadings] = chain(entry.readings, entry.by_part)
    for count in counts:
        if count.probes_max is not None:
            state.faults.run(f"service {count.series.resource}", state.recorder.record_possible_probes, count)


def tick_traffic(state: EvaluatorState, at: float) -> list[IncidentEvent]:
    """Judge every service's traffic if a tick is due, and return the resulting incident events."""
    traffic = state.traffic
    if traffic is None or not traffic.begin_tick(at):
        return []
    incidents_before = {service: state.alerts.traffic.incident_of(service) for service in traffic.services}
    found = _Found(reports={}, late=[])
    for service in traffic.services:
        state.faults.run(f"service {service}", _tick_service, state, traffic, service, found, at)
    events = state.alerts.regroup(at)
    for alert, report in found.late:
        state.faults.run(f"service {alert.service}", record_past_times, state, alert.service, report, alert.incident_id)
    no_longer_failing = state.recorder.open_times.keys() - found.reports.keys()
    for service in sorted(no_longer_failing):
        state.faults.run(f"service {service}", state.recorder.end_failing_times, service)
    for service, report in found.reports.items():
        # A new alert has its incident only now, and one that has just ended no longer has it.
        incident = state.alerts.traffic.incident_of(service) or incidents_before[service]
        state.faults.run(f"service {service}", follow_failing_times, state, service, report, incident, at)
    return events


def _tick_service(state: EvaluatorState, traffic: TrafficDetector, service: str, found: _Found, at: float) -> None:
    """Judge a service's traffic, tell its alerts, and add what fails to ``found``."""
    alerts = state.alerts
    if not state.config.inventory.has_traffic_alert(service):
        alerts.traffic.forget(service, at)
        traffic.forget(service)
        state.recorder.watched.follow_stops(service, (), at)
        return

    known = _known_of_service(state, traffic, service, at)
    # The cost and the stops each have a fault barrier of their own, because a page can do without them.
    state.faults.run(f"service {service}", _add_to_cost, state, traffic, service)
    report, learned_late = traffic.judge(service, known, at)
    if report is None:
        alerts.traffic.follow_healthy(service, at)
    else:
        report = with_leads(state, service, report, at)
        found.reports[service] = report
        alerts.traffic.follow_failures(service, report, at)
        state.faults.run(
            f"service {service}", _start_meters, state, traffic, service, alerts.monitors.of(service).joint
        )
        traffic.mark_reported(service, report)
    for outage in learned_late:
        rule = alerts.traffic.follow_late_outage(service, outage, at)
        if rule and rule.alert:
            found.late.append((rule.alert, outage))
            state.faults.run(f"service {service}", _start_meters, state, traffic, service, rule)
    alerts.traffic.follow_silent(service, traffic.stop_for_ticket(service), at)
    state.faults.run(f"service {service}", _record_stops, state, traffic, service, at)
    # Standing errors spend the error budget without paging, and get a ticket.
    if standing := traffic.standing_errors(service, at):
        alerts.traffic.follow_standing_errors(service, with_standing_leads(state, service, standing, at), at)
    traffic.tidy_up(service, at)


def _known_of_service(state: EvaluatorState, traffic: TrafficDetector, service: str, at: float) -> KnownOfService:
    """Return what the detector needs to know of a service's alerts. A lookup that raises gives an empty answer."""
    alerts = state.alerts
    callers = alerts.traffic.callers[service]
    return KnownOfService(
        resolved_at=alerts.traffic.resolved_at(service),
        totally_down=state.faults.run(f"service {service}", alerts.current.totally_down, service),
        is_acknowledged=alerts.traffic.is_acknowledged(service),
        muted_among=partial(alerts.traffic.muted_parts, service, at),
        is_down=bool(state.faults.run(f"service {service}", alerts.current.wide_outages, service, at)),
        is_caller_away=bool(state.faults.run(f"service {service}", _absent_callers, state, traffic, service, at)),
        are_callers_muted=bool(callers) and all(alerts.current.is_muted(caller, at) for caller in callers),
        ticket_resolved_at=alerts.monitors.of(service).silent.resolved_at,
        outages_of_checks=state.faults.run(f"service {service}", alerts.current.outages_of_checks, service, at),
    )


def tick_slowness(state: EvaluatorState, at: float) -> list[IncidentEvent]:
    """Judge every service's response times if a tick is due, and return the resulting incident events."""
    if state.slowness is None:
        return []
    objectives = state.slowness.begin_tick(at)
    for service, names in objectives.items():
        state.faults.run(f"service {service}", _judge_slowness, state, state.slowness, service, names, at)
    return state.alerts.regroup(at) if objectives else []


def _judge_slowness(state: EvaluatorState, detector: SlowDetector, service: str, names: list[str], at: float) -> None:
    monitor = state.alerts.monitors.of(service)
    is_down = any(outage.is_failing for outage in monitor.outages)
    report, end_reason = detector.judge(names, at, resolved_at=monitor.slow.resolved_at, is_down=is_down)
    # The all-clear of a return comes ten minutes after its recovery, when the service may be slow once more.
    pages = report is not None and report.finding.pages
    if monitor.slow.is_watched_return and not pages and detector.is_slow_now(names, at):
        return
    state.alerts.slow.follow(service, report, end_reason, at)


def _record_stops(state: EvaluatorState, traffic: TrafficDetector, service: str, at: float) -> None:
    """Tell the uptime record when all of a service's requests have stopped, whether that pages or gets a ticket."""
    stops = traffic.state().services[service].stops
    current = [
        StoppedTime(since=stop.since, until=stop.until if stop.end_reason else None, still_counting=stop.other_sources)
        for stop in (stops.stop, stops.ticket)
        if stop and stop.is_of_whole_service
    ]
    state.recorder.watched.follow_stops(service, current, at)


def _absent_callers(state: EvaluatorState, traffic: TrafficDetector, service: str, at: float) -> list[str]:
    """Return the services that need this one, and may make no requests, because they are down or get none."""
    alerts = state.alerts
    return [
        caller
        for caller in alerts.traffic.callers[service]
        if alerts.current.wide_outages(caller, at) or traffic.is_stopping(caller, at)
    ]


def _add_to_cost(state: EvaluatorState, traffic: TrafficDetector, service: str) -> None:
    """Add the new counts to the alert's *meters*, which measure the downtime of the service and of its worst parts.

    A meter also needs the times since its start (``origin``) in which the service's requests could be read.
    """
    joint = state.alerts.monitors.of(service).joint
    for probed, meter in joint.meters.items():
        readable = state.recorder.watched.readable(service, meter.origin)
        joint.measure(probed, traffic.arriving_counts(service, probed), readable)


def _start_meters(state: EvaluatorState, traffic: TrafficDetector, service: str, joint: JointRule) -> None:
    """Start the meters that an alert lacks, with the counts that the detector has judged so far."""
    ended_at = joint.alert.ended_at if joint.alert else None  # set for an outage that was learned late
    until = ended_at or inf
    for probed, since in joint.start_meters().items():
        readable = state.recorder.watched.readable(service, joint.meters[probed].origin)
        joint.measure(probed, traffic.judged_counts(service, probed, since, until), readable)
