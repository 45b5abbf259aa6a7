"""Pass each service's request counts to its ``ServiceTraffic``, and return the findings of each tick (pure).

Each service has its own counts, and the *fault barrier* catches exceptions for each service separately. So an error in
judging one service does not cost another its page.

Counts come in through ``ingest``. When ``begin_tick`` says that a tick is due, the engine calls ``judge`` for each
service, ``mark_reported`` once its alert has the report, and finally ``tidy_up``.
"""

from collections import defaultdict
from collections.abc import Callable
from http import HTTPStatus
from typing import Any

import msgspec
from msgspec import structs

from cfa.config import CfaConfig
from cfa.detectors.traffic.counting import CountingWriter, ReadTime, count_batch, count_missed, covered_by
from cfa.detectors.traffic.counts.history import Count, CountHistory
from cfa.detectors.traffic.counts.writers import Writers
from cfa.detectors.traffic.failures.paging_rule import Policy
from cfa.detectors.traffic.failures.usual import UsualShares
from cfa.detectors.traffic.model.report import (
    WHOLE,
    Findings,
    KnownOfService,
    Samples,
    StandingReport,
    StopReport,
    TrafficReport,
)
from cfa.detectors.traffic.model.thresholds import MAX_RHYTHM_SECONDS
from cfa.detectors.traffic.part_state import PartFault, fault_of
from cfa.detectors.traffic.service import ServiceTraffic
from cfa.detectors.traffic.stops.lock_outs import customers_of_parts
from cfa.statistics.count_policy import TICK_SECONDS
from fivenines_core.model.fault_barrier import FaultBarrier
from fivenines_core.model.late_counts import GAP_SECONDS
from fivenines_core.model.resources import probed_target_of, service_of
from fivenines_core.wire.categories import Level, Outcome, Source
from fivenines_core.wire.marks import NEVER, ServiceName, Timestamp
from fivenines_core.wire.part import SUM_OF_PARTS
from fivenines_core.wire.series import (
    COLLECTOR,
    FeedEntry,
    PartReadings,
    Reading,
    ScrapeState,
    TrafficTimes,
    parse_target,
)
from fivenines_core.wire.traffic import NUMBER_SIGN, SOURCE_OF_ROLE, TrafficSource

OVERFLOW_SECONDS = 120.0
"""A source counts as having more parts than ``parts_max`` for this long after a count has said so.

Every count says so until the collector starts afresh, as it does when the limit is changed.
"""
STOPPING_SECONDS = 100.0
"""A service's stop must show before that of a service which it calls, even if it is sampled a minute later."""


class _StoredTraffic(msgspec.Struct):
    services: dict[ServiceName, ServiceTraffic] = {}
    ticked_at: Timestamp = NEVER


class TrafficDetector:
    """The traffic of all services. Its findings are a report for each service's alert."""

    stored_type = _StoredTraffic

    def __init__(self, config: CfaConfig, faults: FaultBarrier) -> None:
        self._inventory = config.inventory
        self._false_pages_per_year = config.false_pages_each
        self._customers = customers_of_parts(config.customers)
        self._faults = faults
        self._state = _StoredTraffic()

    @property
    def services(self) -> list[str]:
        """The services whose traffic is followed."""
        return list(self._state.services)

    def _traffic(self, service: str) -> ServiceTraffic:
        if service not in self._state.services:
            self._state.services[service] = ServiceTraffic()
        return self._state.services[service]

    # --- Counts ---

    def ingest(self, entry: FeedEntry, at: float) -> list[ReadTime]:
        """Take in an entry's counts, scrape states and probes, and return the times for which sources could be read."""
        read_times = []
        for target in entry.targets:
            if read_time := self._record_scrape(target, at):
                read_times.append(read_time)
        if entry.traffic_times:
            self._record_past(entry.traffic_times, at)
        by_part = list(entry.by_part)
        for reading in entry.readings:
            if reading.series.source is Source.CANARY:
                self._record_probes(reading)
            elif service := service_of(reading.series.resource, reading.series.operation):
                by_part.append(_as_single_part(service, reading))
        batches: dict[CountingWriter, list[PartReadings]] = defaultdict(list)
        for parts in entry.only_for_alerts:  # the ledger lacks these counts, so they add nothing to ``read_times`` here
            if self._inventory.has_traffic_alert(parts.series.resource):
                batches[self._sender_of(parts, entry)].append(parts)
        for parts in by_part:
            service = parts.series.resource
            if self._inventory.has_traffic_alert(service) and not self._repeats_attempts(service, parts, at):
                is_late = self._has_late_failures(service, parts)
                read_times.append(ReadTime(service, *covered_by(parts, at), is_late, counted_by=_source_of(parts)))
                batches[self._sender_of(parts, entry)].append(parts)
        for sender, batch in batches.items():
            traffic = self._traffic(sender.service)
            settings = self._inventory.services[sender.service]
            read_times += self._faults.run(
                f"service {sender.service}", count_batch, traffic, settings, sender, batch, at
            )
        return read_times

    def _record_past(self, times: TrafficTimes, at: float) -> None:
        """Take in what the collector has read of the past, from a log or from the history in Prometheus."""
        traffic = self._state.services.get(times.service)
        if traffic and (flow := traffic.stops.flows.get(times.source)):
            flow.volume.note_read_back(times.read_back, at)
        if traffic and times.missed:
            self._faults.run(f"service {times.service}", count_missed, traffic.source(times.source), times.missed, at)

    def _sender_of(self, parts: PartReadings, entry: FeedEntry) -> CountingWriter:
        """Return the writer of some counts, which were pushed, read from a log, or scraped."""
        service = parts.series.resource
        source = _source_of(parts)
        name = self._host_name(parts.series.host, service)
        if entry.host != COLLECTOR:
            return CountingWriter(
                service, source, writer=parts.writer or name, way="push", client=name, process=parts.instance
            )
        if parts.writer:
            return CountingWriter(service, source, writer=parts.writer, way="log", client=parts.writer)
        if parts.instance:  # one of the processes behind a Prometheus
            return CountingWriter(service, source, writer=parts.instance, way="scrape", client=name, is_instance=True)
        return CountingWriter(service, source, writer=name, way="scrape", client=name)

    def _has_late_failures(self, service: str, parts: PartReadings) -> bool:
        """Return whether a count has failures and spans missed samples, so that they were counted only at its end."""
        if parts.covered_seconds <= GAP_SECONDS or not any(outcome.is_bad for outcome in parts.counts):
            return False
        # A source that is always sampled so rarely is not late.
        usual_seconds = min(self._traffic(service).source(_source_of(parts)).sample_lengths, default=0.0)
        return parts.covered_seconds > usual_seconds + TICK_SECONDS

    def _repeats_attempts(self, service: str, parts: PartReadings, at: float) -> bool:
        """Return whether these are whole calls of a client that counts its single attempts too.

        If they are single attempts, this notes that their client counts those.
        """
        if _source_of(parts) != "clients":
            return False
        attempts_at = self._traffic(service).source("clients").writers.attempts_at
        host = self._host_name(parts.series.host, service)
        if parts.series.level is Level.ATTEMPT:
            attempts_at[host] = at
        return parts.series.level is Level.CALL and host in attempts_at

    def overflowing_sources(self, service: str, now: float) -> list[TrafficSource]:
        """Return the sources of a service that have of late counted parts as ``other``, because of ``parts_max``."""
        traffic = self._state.services.get(service, ServiceTraffic())
        return [name for name, source in traffic.sources.items() if now - source.overflowed_at < OVERFLOW_SECONDS]

    def fault_of_part(self, service: str, part: str) -> PartFault | None:
        """Return how the requests of one part fail now, or None if they do not."""
        return fault_of(self._state.services.get(service, ServiceTraffic()), part, self._state.ticked_at)

    def locked_out_parts(self, service: str) -> list[str]:
        """Return the parts of a service of which a page or a ticket says that they are locked out."""
        return sorted(self._state.services.get(service, ServiceTraffic()).stops.lock_outs.announced_parts)

    def history_of(self, service: str, source: str) -> CountHistory:
        """Return a source's counts of the last day, which are empty if it has had none."""
        sources = self._state.services.get(service, ServiceTraffic()).sources
        return next((each.tracked.history for name, each in sources.items() if name == source), CountHistory())

    def has_counted(self, service: str, part: str) -> bool:
        """Return whether a source has counted requests of a part."""
        traffic = self._state.services.get(service, ServiceTraffic())
        return any(part in source.tracked.history.columns for source in traffic.sources.values())

    def has_own_failure(self, service: str, part: str) -> bool:
        """Return whether a part has a failure of its own, from which it has not recovered for long enough."""
        traffic = self._state.services.get(service, ServiceTraffic())
        return any(part in source.tracked.failures for source in traffic.sources.values())

    def judged_counts(self, service: str, part: str, since: float, until: float) -> dict[TrafficSource, Samples]:
        """Return a part's counts of a time, by each source whose failed requests are downtime."""
        return self._samples(service, part, lambda history: [c for c in history.after(since) if c.since < until])

    def arriving_counts(self, service: str, part: str) -> dict[TrafficSource, Samples]:
        """Return the counts that the next tick will add to :meth:`judged_counts`."""
        return self._samples(service, part, lambda history: history.arriving)

    def _samples(
        self, service: str, part: str, counts_in: Callable[[CountHistory], list[Count]]
    ) -> dict[TrafficSource, Samples]:
        by_source = {}
        for name, source in self._state.services[service].sources.items():
            history = source.tracked.history
            has_part = part == WHOLE or part in history.columns
            is_downtime = name in self._inventory.services[service].uptime_from
            if has_part and is_downtime and (samples := source.tracked.samples_of(part, counts_in(history))):
                by_source[name] = samples
        return by_source

    def parts_counted_until(self) -> dict[str, float]:
        """Return for each service the time after which its counts by part are still on their way."""
        now = self._state.ticked_at
        return {name: traffic.parts_counted_until(now) for name, traffic in self._state.services.items()}

    def _record_scrape(self, target: ScrapeState, at: float) -> ReadTime | None:
        service = target.service
        source = SOURCE_OF_ROLE.get(target.role)
        if source is None or not self._inventory.has_traffic_alert(service):
            return None
        if target.is_of_durations:
            return None
        self._record_state(self._traffic(service).source(source).writers, target, at)
        # A log stays readable when its server dies, so reading it does not show that the service was watched.
        return ReadTime(service, float(int(at)), float(int(at) + 1)) if target.up and not target.is_log else None

    def _record_state(self, writers: Writers, target: ScrapeState, at: float) -> None:
        """Note which writers of a scraped target or a log are readable, unreadable, down or gone."""
        service = target.service
        # The collector reports a log as not ``up`` if its lines are old or from the future. Without a recent backlog
        # that is only a wrong clock, which ``WriterClock`` corrects, so the log counts as readable.
        has_wrong_clock = target.is_only_late and at - writers.backlog_at > MAX_RHYTHM_SECONDS
        is_read = {self._host_name(name, service): each for name, each in target.is_read_by_host.items()}
        readable = {name for name in is_read if is_read[name] or has_wrong_clock}
        unreadable = is_read.keys() - readable
        down = {self._host_name(name, service) for name in target.refusing_hosts}
        if readable:
            writers.record_reading(at)
        # Prometheus lists only the instances that it cannot read.
        instances = {name for name, writer in writers.by_name.items() if writer.is_instance}
        if target.instances and not target.is_log:
            unreadable.update(target.instances.unreadable)
            down.update(target.instances.down)
            readable |= instances - unreadable
        elif not target.up:
            unreadable |= instances
        writers.record_target(self._host_name(target.target, service), readable, unreadable, down, at)
        writers.doubtful_since = (writers.doubtful_since or at) if target.may_lack_failures else None
        for name in writers.by_name.keys() & target.left_writers:
            writers.by_name[name].has_left = True

    def _record_probes(self, reading: Reading) -> None:
        """Note the canaries' probes as a server would count them, so that they can be subtracted from its counts."""
        traffic = self._state.services.get(reading.series.resource)
        if traffic is None:
            return
        probed = probed_target_of(reading.series)
        service = self._inventory.services.get(reading.series.resource)
        if probed is None or service is None or probed.check not in service.probed_parts:
            return
        # A probe without a response may never have reached a server, and a wrong body is a success there.
        statuses = [each.status for each in reading.failures if each.status and each.outcome is not Outcome.SUCCESS]
        bad = sum(status >= HTTPStatus.INTERNAL_SERVER_ERROR for status in statuses)
        good = reading.counts.get(Outcome.SUCCESS, 0) + len(statuses) - bad
        traffic.record_probes(service.probed_parts[probed.check], reading.at, good, bad)

    def _host_name(self, target: str, service: str) -> str:
        """Return a scraped host's name without that of its service, so that it stays the same after a rename."""
        # A count that was under way at the rename still has the former name.
        owner, host = parse_target(target)
        is_scraped = bool(host) and self._inventory.renames.name(owner) == service
        return host if is_scraped else target

    def adopt_usual_shares(self, name: str, shares: dict[TrafficSource, UsualShares], *, is_complete: bool) -> None:
        """Give a service's series their usual shares of failed requests, if they have none yet.

        The shares come from the ledger, the collector's database. Unless ``is_complete``, more will follow.
        """
        traffic = self._traffic(name)
        for source, usual in shares.items():
            if source in traffic.sources or source in self._inventory.services[name].part_labels:
                traffic.source(source).tracked.usual.adopt(usual)
        traffic.has_read_ledger = is_complete

    # --- Ticks ---

    def begin_tick(self, at: float) -> bool:
        """Begin a tick if one is due, and return whether it was. Each service is then to be judged."""
        if at // TICK_SECONDS <= self._state.ticked_at // TICK_SECONDS:
            return False
        self._state.ticked_at = at
        return True

    def judge(self, name: str, known: KnownOfService, at: float) -> Findings:
        """Judge the counts that have arrived for a service."""
        known = known._replace(customer_of=self._customers.get(name, {}))
        return self._state.services[name].tick(self._inventory.services[name], self._policy(name), known, at)

    def tidy_up(self, name: str, at: float) -> None:
        """End a service's tick. An exception in this must not cost its page, so it comes last."""
        traffic = self._state.services[name]
        for source in traffic.sources:
            self._faults.run(f"service {name}", traffic.tidy_up, source, at)

    def standing_errors(self, name: str, at: float) -> StandingReport | None:
        """Return a service's standing errors, or None if nothing new can be said about them in this tick."""
        traffic = self._state.services[name]
        return traffic.standing.review(traffic.sources, self._policy(name), at)

    def stop_for_ticket(self, name: str) -> StopReport | None:
        """Return the stop of a service's requests that deserves only a ticket, if it has one."""
        return self._state.services[name].stops.report_for_ticket()

    def is_stopping(self, name: str, at: float) -> bool:
        """Return whether a stop of a service's requests has paged, or is about to."""
        traffic = self._state.services.get(name)
        if traffic is None:
            return False
        return traffic.stops.would_page(self._inventory.services[name], traffic.sources, STOPPING_SECONDS, at)

    def _policy(self, name: str) -> Policy:
        allowance = self._false_pages_per_year / len(self._state.services)
        return self._state.services[name].policy(self._inventory.services[name], allowance)

    def mark_reported(self, name: str, report: TrafficReport) -> None:
        """Note that a report has been handed over. Until then, each tick reports the end of a failure again."""
        self._state.services[name].end_failures(report)

    def forget(self, name: str) -> None:
        """Forget a service that has been removed from the configuration."""
        del self._state.services[name]

    # --- Snapshots ---

    def state(self) -> _StoredTraffic:
        """Return the state to store in a snapshot."""
        return self._state

    def load(self, state: Any) -> None:
        """Restore a decoded :meth:`state`."""
        self._state = msgspec.convert(state, _StoredTraffic)


def _source_of(parts: PartReadings) -> TrafficSource:
    return "servers" if parts.series.source is Source.SERVER else "clients"


def _as_single_part(service: str, reading: Reading) -> PartReadings:
    """Give a count that was pushed the form of the scraped ones."""
    part = reading.series.part
    name = part.name if part else SUM_OF_PARTS
    refusals = reading.refusals or {}
    return PartReadings(
        series=structs.replace(reading.series, resource=service),
        at=reading.at,
        counts={outcome: {name: count} for outcome, count in reading.counts.items() if count},
        refusals=refusals,
        refusals_by_part={status: {name: count} for status, count in refusals.items()},
        covered_seconds=reading.covered_seconds,
        writer=f"{reading.series.host}{NUMBER_SIGN}{reading.replica}" if reading.replica else "",
        instance=reading.process or "",
        probes_max=reading.probes_max,
    )
