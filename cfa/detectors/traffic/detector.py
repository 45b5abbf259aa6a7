"""Pass the counts of each service to its traffic, and its findings to its alert and the uptime record (pure).

Each service has its own test and its own fault barrier, so nothing about one delays the page of another.
"""

from collections.abc import Callable
from dataclasses import replace
from http import HTTPStatus
from typing import Any

import msgspec

from cfa.config import CfaConfig
from cfa.detectors.checks.detector import CheckDetector
from cfa.detectors.checks.record import RecordedOutage
from cfa.detectors.checks.traffic_report import WHOLE, TrafficReport
from cfa.detectors.counters.policy import TICK_SECONDS
from cfa.detectors.traffic.older_releases import without_paged_failures
from cfa.detectors.traffic.part_counts import PartCounts
from cfa.detectors.traffic.part_state import PartFault, fault_of
from cfa.detectors.traffic.places import Dimension
from cfa.detectors.traffic.service import ServiceTraffic
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.removal import NO_LONGER_WATCHED
from fivenines_core.model.subject import counted_name, owner_of, part_of, service_of, subject_of
from fivenines_core.wire.marks import NEVER, ServiceName, Timestamp
from fivenines_core.wire.observation import Level, Outcome, Vantage
from fivenines_core.wire.series import FeedEntry, PartReadings, Reading, TargetState
from fivenines_core.wire.traffic import UNSPLIT, TrafficSource

FRESH_SECONDS = 90.0
"""A count that ended longer ago than this is no evidence, so that a past failure pages nobody."""
OVERFLOW_SECONDS = 120.0
"""A source that has overflowed says so with each count, until the collector starts anew, as with a new limit."""
_SOURCE_OF_ROLE: dict[str, TrafficSource] = {"server": "servers", "client": "clients"}


class _StoredState(msgspec.Struct):
    services: dict[ServiceName, ServiceTraffic] = {}
    ticked_at: Timestamp = NEVER
    with_attempts: set[ServiceName] = set()
    """The services whose clients count single attempts. Counts of whole calls would repeat those."""


class TrafficDetector:
    """The traffic of all services. ``checks`` has their alerts, and the uptime record.

    ``paged_before_upgrade`` returns the incident that an older release has open for a part, if there is one.
    """

    stored_type = _StoredState

    def __init__(
        self, config: CfaConfig, checks: CheckDetector, paged_before_upgrade: Callable[[str], Incident | None]
    ) -> None:
        self._inventory = config.inventory
        self._false_pages_per_year = config.false_pages_each
        self._checks = checks
        self._paged_before_upgrade = paged_before_upgrade
        self._state = _StoredState()

    def _traffic(self, service: str) -> ServiceTraffic:
        if service not in self._state.services:
            self._state.services[service] = ServiceTraffic()
        return self._state.services[service]

    # --- Counts ---

    def ingest(self, entry: FeedEntry, at: float) -> None:
        """Take the counts, the states of the scraped targets and our own probes from an entry."""
        for target in entry.targets:
            self._record_scrape(target, at)
        by_part = list(entry.by_part)
        for reading in entry.readings:
            if reading.series.vantage is Vantage.CANARY:
                self._record_probes(reading)
            elif service := service_of(reading.series.table, reading.series.operation):
                by_part.append(_as_single_part(service, reading))
        for parts in by_part:
            service = parts.series.table
            if self._inventory.has_traffic_alert(service):
                self._checks.faults.run(f"service {service}", self._count, service, parts, at)

    def overflowing_sources(self, service: str, now: float) -> list[TrafficSource]:
        """Return the sources of a service that have of late counted parts as ``other``, because of ``parts_max``."""
        traffic = self._state.services.get(service, ServiceTraffic())
        return [name for name, source in traffic.sources.items() if now - source.overflowed_at < OVERFLOW_SECONDS]

    def fault_of_part(self, service: str, part: str) -> PartFault | None:
        """Return how the requests of one part fail now, or None if they do not."""
        return fault_of(self._state.services.get(service, ServiceTraffic()), part, self._state.ticked_at)

    def pending_outages(self) -> list[RecordedOutage]:
        """Return the failures of all services that go on, but are not on record yet."""
        return [outage for traffic in self._state.services.values() for outage in traffic.pending_outages()]

    def _record_scrape(self, target: TargetState, at: float) -> None:
        service = owner_of(target.target)
        source = _SOURCE_OF_ROLE.get(target.role)
        if source is None or not self._inventory.has_traffic_alert(service):
            return
        # A large service's latencies are a query of their own, which says nothing about its counts.
        if target.target.endswith("/durations"):
            return
        hosts = self._traffic(service).source(source).hosts
        hosts.record_scrape(_host_name(target.target, service), at, is_read=target.up)
        if target.up:
            self._checks.recorder.record_traffic(service, float(int(at)), float(int(at) + 1))

    def _record_probes(self, reading: Reading) -> None:
        traffic = self._state.services.get(reading.series.table)
        if traffic is None:
            return
        subject = subject_of(reading.series)
        service = self._inventory.services.get(reading.series.table)
        if subject is None or service is None or subject.check not in service.probed_parts:
            return
        # A probe without a response may never have reached a server, and a wrong body is a success there.
        statuses = [each.status for each in reading.failures if each.status and each.outcome is not Outcome.SUCCESS]
        bad = sum(status >= HTTPStatus.INTERNAL_SERVER_ERROR for status in statuses)
        good = reading.counts.get(Outcome.SUCCESS, 0) + len(statuses) - bad
        traffic.record_probes(service.probed_parts[subject.check], reading.at, good, bad)

    def _count(self, service: str, parts: PartReadings, at: float) -> None:
        series = parts.series
        name: TrafficSource = "servers" if series.vantage is Vantage.SERVER else "clients"
        if name == "clients" and series.level is Level.ATTEMPT:
            self._state.with_attempts.add(service)
        if series.level is Level.CALL and service in self._state.with_attempts:
            return

        # The reporter's clock may be ahead, so a count from the future ends with the current second.
        until = float(min(parts.at, int(at)) + 1)
        covered = (until - parts.covered_seconds, until)
        self._checks.recorder.record_traffic(service, *covered)

        traffic = self._traffic(service)
        counts = PartCounts.of(parts, covered)
        if name == "servers":
            for part in traffic.probes.keys() & counts.requests.keys():
                counts.take_off(part, traffic.probes[part])
        counts.rename(UNSPLIT, WHOLE)
        total = counts.total()
        if not total.requests:
            return
        source = traffic.source(name)
        source.counts.add(covered, total.good, total.bad)
        if parts.has_overflowed:
            source.overflowed_at = at
        if at - until <= FRESH_SECONDS:
            places: dict[Dimension, str] = {
                "zone": series.zone,
                "version": series.software_version or "",
                "host": _host_name(series.host, service),
            }
            source.add(places, counts)

    # --- Ticks ---

    def evaluate(self, at: float) -> list[IncidentEvent]:
        """Judge every service if a tick is due, and return the resulting incident events."""
        if at // TICK_SECONDS <= self._state.ticked_at // TICK_SECONDS:
            return []
        self._state.ticked_at = at
        run = self._checks.faults.run
        for service in list(self._state.services):
            run(f"service {service}", self._tick, service, at)
        # An outage is recorded with its incident, which a new alert gets only here.
        events = self._checks.regroup(at)
        for service in self._state.services:
            run(f"service {service}", self._record, service)
        return events

    def _tick(self, name: str, at: float) -> None:
        traffic = self._state.services[name]
        monitor = self._checks.monitor(name)
        if not self._inventory.has_traffic_alert(name):
            if monitor.joint.alert:
                monitor.close(monitor.joint.alert, NO_LONGER_WATCHED, at)
            traffic.end_failures_found_by(at)
            self._record(name)
            del self._state.services[name]
            return

        service = self._inventory.services[name]
        have_some_ended = traffic.end_failures_found_by(monitor.joint.closed_at)
        if have_some_ended and not traffic.has_failures:
            # What goes on after a resolve by hand is a new outage. A fault in ending the old one must not cost its page.
            self._checks.faults.run(f"service {name}", self._record, name)
        traffic.tick(service, self._false_pages_per_year / len(self._state.services), at)
        if traffic.has_failures:
            # A fault in the measurement must not cost the page.
            self._checks.faults.run(f"service {name}", self._measure, name, at)
            self._report(name, traffic.report(service, at), at)
        else:
            monitor.follow_joint(at)  # a return is watched for ten minutes, also without any canary
        for source in traffic.sources.values():
            source.counts.condense(source.outage, at)

    def _measure(self, name: str, at: float) -> None:
        for outage in self._state.services[name].measure(name, self._checks.totally_down(name), at):
            self._checks.recorder.record_outage(outage)

    def _report(self, name: str, report: TrafficReport, at: float) -> None:
        self._checks.follow_traffic(name, without_paged_failures(name, report, self._paged_before_upgrade), at)
        traffic = self._state.services[name]
        traffic.widen_scopes(name, report.description)
        traffic.end_failures(report)

    def _record(self, name: str) -> None:
        alert = self._checks.monitor(name).joint.alert
        for outage in self._state.services[name].take_records(alert.incident_id if alert else None):
            self._checks.recorder.record_outage(outage)

    # --- Snapshots ---

    def state(self) -> _StoredState:
        """Return the state to store in a snapshot."""
        return self._state

    def load(self, state: Any) -> None:
        """Restore a decoded :meth:`state`."""
        self._state = msgspec.convert(state, _StoredState)


def _as_single_part(service: str, reading: Reading) -> PartReadings:
    """Give a count that was pushed the form of the scraped ones."""
    part = part_of(counted_name(reading.series))
    return PartReadings(
        series=replace(reading.series, table=service),
        at=reading.at,
        counts={outcome: {part: count} for outcome, count in reading.counts.items() if count},
        covered_seconds=reading.covered_seconds,
    )


def _host_name(target: str, service: str) -> str:
    """Return a scraped host's name without that of its service, so that it stays the same after a rename."""
    return target.removeprefix(f"{service}/").removeprefix("clients/")
