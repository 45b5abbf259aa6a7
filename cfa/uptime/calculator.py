"""Bring the engine's record, the ledger's counts and planned work together as each service's timeline (pure).

The record holds the outages of checks to the second, and is used for all times at which the engine was running. The
ledger has the counts of probes for the other times, and all real requests.

For example, if the engine was off from 10:00 to 11:00, that hour's downtime is estimated from the share of probes that
failed in each of its twelve intervals. The rest of the day comes from the record.

A time was *read back* if its requests were read afterwards from a log or Prometheus.
"""

from collections.abc import Hashable, Iterable, Sequence
from copy import replace
from functools import cached_property
from math import ceil, inf
from typing import NamedTuple

import msgspec

from cfa.config.policy import SNAPSHOT_REST_SECONDS
from cfa.incidents.silence import matches
from cfa.statistics.run_tally import RunTally
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.excuses import Excuse, excused_incident, excused_times
from cfa.uptime.ledger.estimate import CHECKS, CLIENTS, RESOURCE_PROBES, TRAFFIC_SOURCES, LedgerShares, SourceCounts
from cfa.uptime.ledger.interval_shares import NO_SHARES, IntervalShares
from cfa.uptime.masks import Mask
from cfa.uptime.record import FailingTime, RecordedOutage, WatchedTime
from cfa.uptime.recorded_traffic import TrafficByService
from cfa.uptime.terms import Terms
from cfa.uptime.timeline import Timeline
from cfa.uptime.traffic_calculator import TrafficCalculator, read_back_by
from cfa.uptime.traffic_times import RequestTimes, traffic_times
from cfa.uptime.unknown import UnknownTimes
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.spans import Span, Stretch, clip, intersect, length, subtract, union
from fivenines_core.wire.deployment import Deployment
from fivenines_core.wire.exclusion import IncidentExclusion, LedgerExclusion
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of, whole_intervals
from fivenines_core.wire.part import ServiceOrPart, WholeService
from fivenines_core.wire.recorded_times import RecordedKind, RecordedTime
from fivenines_core.wire.traffic import ALL_SOURCES, EvidenceSource

DOWN_SHARE = 0.5
"""A service counts as down while at least this share of it fails.

If db is under maintenance and shop needs db, shop's downtime is planned only while db is down in this sense.
"""
STALE_SECONDS = 120.0
"""The ledger's counts of requests are taken to be current for this long after they were read.

Any later time counts as unwatched. It would otherwise look free of failures, only because none has been read.
"""


class _KeptRequests(NamedTuple):
    """A service's cached ``traffic``. It is reused for as long as the inputs in ``basis`` stay the same."""

    basis: object
    traffic: TrafficCalculator


type KeptTraffic = dict[str, _KeptRequests]
"""A cache by service. The running engine makes a new calculator for each request, and passes the same cache to all."""


class UptimeRecord(msgspec.Struct, frozen=True, kw_only=True):
    """The alarm engine's records from ``since`` on. Without an engine it is empty, and everything is estimated.

    ``outages`` are by service and id, and ``windows`` are the excluded maintenance. Services may have former names.
    """

    since: float = 0.0
    watched: WatchedTime = msgspec.field(default_factory=WatchedTime)
    outages: dict[str, dict[str, RecordedOutage]] = {}
    failing_times: dict[str, dict[str, FailingTime]] = {}
    """By service and id, like the outages."""
    recorded_traffic: TrafficByService = {}
    windows: Sequence[Excuse] = ()
    job_runs: dict[str, RunTally] = {}
    parts_counted_until: dict[str, float] = {}
    """By service, the time after which the running engine still expects counts by part."""
    excluded: Sequence[IncidentExclusion] = ()
    recorded_times: Sequence[RecordedTime] = ()
    terms: Sequence[Terms] = ()
    """The objectives and contracts of all times. Only the record for a report has them."""
    deployments: Sequence[Deployment] = ()
    """Newest first. Only the record for a report has them, and no figure uses them."""

    def runs_between(self, job: str, start: float, end: float) -> tuple[int, int] | None:
        """Return a job's runs on time and all its runs in these whole days, or None if none is recorded."""
        return self.job_runs[job].between(start, end) if job in self.job_runs else None

    def with_outages(self, outages: Iterable[RecordedOutage]) -> UptimeRecord:
        """Return a copy with these outages added. If an id is already on record, the recorded outage is kept."""
        added: dict[str, dict[str, RecordedOutage]] = {}
        for outage in outages:
            added.setdefault(outage.service, {})[outage.id] = outage
        changed = {service: by_id | self.outages.get(service, {}) for service, by_id in added.items()}
        return replace(self, outages=self.outages | changed)

    def with_failing_times(self, times: Iterable[FailingTime]) -> UptimeRecord:
        """Return a record with a copy of its failing times, and with those of ``times`` that it lacks."""
        by_service = {service: dict(by_id) for service, by_id in self.failing_times.items()}
        for time in times:
            by_service.setdefault(time.service, {}).setdefault(time.id, time)
        return replace(self, failing_times=by_service)


class UptimeCalculator:
    """The timelines of all services as of ``at``. :mod:`cfa.services.reading` fills ``shares`` from the ledger."""

    def __init__(
        self,
        inventory: Inventory,
        record: UptimeRecord,
        at: float,
        exclusions: Iterable[LedgerExclusion] = (),
        shares: LedgerShares | None = None,
        *,
        kept: KeptTraffic | None = None,
    ) -> None:
        self.inventory = inventory
        self.record = record
        self.at = at
        self.shares = shares or LedgerShares(inventory)
        self.has_ledger = shares is not None
        """False if the caller has yet to read the ledger."""
        self._kept = {} if kept is None else kept
        self._times: dict[Hashable, RequestTimes] = {}
        self._masks: dict[str, list[Mask]] = {}
        self.exclusions = list(exclusions)
        self.excuses = excused_times(record.windows, self.exclusions, inventory.renames, at)
        self.excuses += [excused_incident(each, inventory.renames) for each in record.excluded]
        self._excuses_by_pattern: dict[str, list[Excuse]] = {}
        """The excuses by the pattern of their services. Each keeps only the rest of its scope, such as a zone."""
        for work in self.excuses:
            scope = dict(work.scope)
            pattern = scope.pop("service", "*")
            self._excuses_by_pattern.setdefault(pattern, []).append(replace(work, scope=scope))
        self._scraped = {inventory.renames.name(name) for name in record.watched.traffic}
        """The services whose servers or clients the engine has watched."""
        self._running = clip(record.watched.running, record.since, ceil(at))
        """The times at which the engine was running."""
        # The record may have begun after a stop in the middle of an interval. After a stop at 10:02, the counts for
        # 10:00 to 10:05 say nothing about the remaining three minutes.
        stopped_at = record.watched.estimated_until
        interval_end = interval_of(stopped_at) + INTERVAL_SECONDS
        remaining_minutes = (stopped_at, interval_end)
        self._never_estimated = union([*self._running, remaining_minutes])
        """The times for which the ledger's counts of checks are not used."""

    def services(self) -> list[str]:
        """Return the services that have an uptime, removed ones included. Those with a DynamoDB table have none."""
        watched = {self.inventory.renames.name(name) for name in self.record.watched.services}
        all_names = {*self.inventory.services, *self.shares.services, *watched}
        with_checks = {name for name in all_names if self._has_checks(name)}
        # The ledger keeps a service's counts by source: checks, probes of DynamoDB tables, or request counters.
        counted = {name for name, sources in self.shares.services.items() if RESOURCE_PROBES not in sources}
        return sorted(with_checks | self._scraped | (counted - self.names_from_data()))

    def names_from_data(self) -> set[str]:
        """Return the names that only clients have sent, such as tenants. They look like services, but never were."""
        has_configuration = bool(self.inventory.services or self.inventory.endpoints)
        if not has_configuration:  # history files can be read without one
            return set()
        of_clients = {name for name, sources in self.shares.services.items() if sources.keys() <= set(CLIENTS)}
        return of_clients - self.inventory.services.keys() - self._scraped

    def services_with_failures(self) -> set[str]:
        """Return all services that may have any downtime."""
        services = {self.inventory.renames.name(name) for name in (*self.record.outages, *self.record.recorded_traffic)}
        services |= {self.inventory.renames.name(each.about.service) for each in self.record.recorded_times}
        for name, sources in self.shares.services.items():
            if any(counts.failures.size or counts.requests.has_failures for counts in sources.values()):
                services.add(name)
        return services

    def _has_checks(self, service: str) -> bool:
        if known := self.inventory.services.get(service):
            return bool(known.checks)
        return service in self.record.watched.services or CHECKS in self.shares.services.get(service, ())

    def _outages(self, service: str) -> list[RecordedOutage]:
        names = self.inventory.renames.all_names(service)
        return [outage for name in names for outage in self.record.outages.get(name, {}).values()]

    def recorded_times(self, about: ServiceOrPart, kind: RecordedKind) -> list[RecordedTime]:
        """Return the times that operators have recorded for exactly this service or part."""
        renames = self.inventory.renames
        return [each for each in self.record.recorded_times if each.kind == kind and renames.of(each.about) == about]

    # --- One service's timeline ---

    def timeline(self, service: str) -> Timeline:
        """Return a service's timeline, by the sources that count for its uptime."""
        return Timeline(self.evidence(service, self.sources_of(service)))

    def common_timeline(self, service: str) -> Timeline | None:
        """Return the timeline without the excuses of single parts, or None if there are no such excuses."""
        common = self.evidence(service, self.sources_of(service)).common()
        return Timeline(common) if common else None

    def source_timeline(self, service: str, source: EvidenceSource, silent: Sequence[Span] = ()) -> Timeline:
        """Return a service's timeline by one source alone, which counted nothing in the ``silent`` times."""
        evidence = self._measured(service, [source])
        return Timeline(replace(evidence, traffic_time=subtract(evidence.traffic_time, silent)))

    def evidence(self, service: str, sources: Sequence[EvidenceSource]) -> UptimeEvidence:
        """Return what these sources know about a service, with what operators have recorded for it."""
        about = WholeService(service)
        evidence = self._measured(service, sources).with_recorded(self.recorded_times(about, "downtime"))
        return replace(
            evidence, explanations=self.recorded_times(about, "explanation"), unknown=self._unknown(evidence)
        )

    def _unknown(self, evidence: UptimeEvidence) -> UnknownTimes:
        service = evidence.service
        failures: list[RecordedOutage | FailingTime] = [*self._outages(service), *self.failing_times(service)]
        return UnknownTimes(
            service=service,
            sources=evidence.sources,
            at=self.at,
            inventory=self.inventory,
            watched=self.record.watched,
            measured=[evidence.probed_time, evidence.traffic_time, evidence.read_time],
            counts=self.shares.services.get(service, {}),
            failures=[(each.started_at, each.ended_at) for each in failures],
            vouched=self.vouched_times(service),
        )

    def vouched_times(self, service: str) -> list[Span]:
        """Return the times in which a service worked, by an operator's word."""
        return union((each.start, each.end) for each in self.recorded_times(WholeService(service), "vouched"))

    def _measured(self, service: str, sources: Sequence[EvidenceSource]) -> UptimeEvidence:
        """Return what these sources have measured, without the downtime that operators have recorded."""
        names = self.inventory.renames.all_names(service)
        evidence = UptimeEvidence(
            service=service,
            sources=sources,
            outages=self._outages(service) if "checks" in sources else [],
            excuses=self._excuses_of(names),
            checked_time=self._recorded_time(names) if "checks" in sources else [],
            estimated=self._estimated_shares(service) if "checks" in sources else NO_SHARES,
        )
        if not self._has_traffic(service, sources):
            return evidence
        times = self._traffic_times(service, sources)
        known = (self.record.since, min(self.at, self.shares.read_at + STALE_SECONDS))
        settings = self.inventory.services.get(service)
        return replace(
            evidence,
            requests=[own for own in self.traffic(service).sources.values() if own.source in sources],
            traffic_time=clip(times.watched, *known),
            read_time=clip(times.with_silences, *known),
            sample_seconds=settings.sample_seconds if settings else {},
            failing_times=self.failing_times(service),
        )

    def traffic(self, service: str) -> TrafficCalculator:
        """Return a service's requests by all sources, whether they count for its uptime or not."""
        readable = self._traffic_times(service, ALL_SOURCES).readable
        readable = clip(readable, -inf, min(ceil(self.at), self.shares.read_at))
        basis = (self.shares, self.shares.revision, readable)
        if service not in self._kept or self._kept[service].basis != basis:
            settings = self.inventory.services.get(service)
            traffic = TrafficCalculator(
                self.inventory.renames.all_names(service),
                self.shares.services.get(service, {}),
                readable=readable,
                labels=settings.part_labels if settings else {},
                recorded=self.record.recorded_traffic.get(service, {}),
                watched=self.record.watched,
            )
            self._kept[service] = _KeptRequests(basis, traffic)
        return self._kept[service].traffic

    def failing_times(self, service: str) -> list[FailingTime]:
        """Return when the engine saw a service's requests fail."""
        names = self.inventory.renames.all_names(service)
        return [time for name in names for time in self.record.failing_times.get(name, {}).values()]

    def sources_of(self, service: str) -> Sequence[EvidenceSource]:
        """Return the sources that count for a service's uptime."""
        settings = self.inventory.services.get(service)
        if settings is None:
            return ALL_SOURCES
        return ("checks",) if settings.has_tables else settings.uptime_from

    def counts_traffic(self, service: str) -> bool:
        """Return whether a service has had real requests that count for its uptime."""
        return self._has_traffic(service, self.sources_of(service))

    def _has_traffic(self, service: str, sources: Sequence[EvidenceSource]) -> bool:
        has_counts = not TRAFFIC_SOURCES.keys().isdisjoint(self.shares.services.get(service, ()))
        return (has_counts or service in self._scraped) and any(source != "checks" for source in sources)

    def _recorded_time(self, names: list[str]) -> list[Span]:
        """Return the times in which the engine recorded the results of a service's checks, under any of its names."""
        watched = self.record.watched.services
        if len(names) == 1:
            return intersect(watched.get(names[0], []), self._running)  # the usual case needs no sorting
        return intersect(union(span for name in names for span in watched.get(name, ())), self._running)

    def _estimated_shares(self, service: str) -> IntervalShares:
        """Return the share of failed probes in each of the ledger's intervals, for the times that the record lacks."""
        counts = self.shares.services.get(service, {}).get(CHECKS)
        if counts is None:
            return NO_SHARES
        times_with_counts = clip(counts.watched, self.record.since, self.at)
        return IntervalShares(subtract(times_with_counts, self._never_estimated), counts.failures)

    def counts_of_requests(self, service: str, sources: Sequence[EvidenceSource]) -> list[SourceCounts]:
        """Return what the ledger has of a service's requests at these sources."""
        counted = self.shares.services.get(service, {})
        return [counts for number, counts in counted.items() if TRAFFIC_SOURCES.get(number) in sources]

    def _traffic_times(self, service: str, sources: Sequence[EvidenceSource]) -> RequestTimes:
        # A quiet log has thousands of silences, and every view of its service asks for them.
        key = (service, frozenset(sources) - {"checks"}, self.shares, self.shares.revision)
        if key not in self._times:
            self._times[key] = self._find_traffic_times(service, sources)
        return self._times[key]

    def _find_traffic_times(self, service: str, sources: Sequence[EvidenceSource]) -> RequestTimes:
        names = self.inventory.renames.all_names(service)
        with_counts = union(span for counts in self.counts_of_requests(service, sources) for span in counts.watched)
        times = traffic_times(self.record.watched, names, with_counts)
        if self.shares.read_back is None:
            return times

        # The record lists a time as read back before its counts have been loaded from the ledger. Until they have,
        # that time would look free of failures, so it is not counted as watched.
        announced = read_back_by(ALL_SOURCES, names, self.record.watched.read_back)
        loaded = read_back_by(ALL_SOURCES, names, self.shares.read_back)
        awaited = subtract(announced, union([*loaded, *with_counts]))
        if not awaited:
            return times
        # A log's silences between those times are left out too.
        first_to_last = (awaited[0][0], awaited[-1][1])
        with_their_silences = subtract([first_to_last], union([*loaded, *with_counts]))
        return times._replace(watched=subtract(times.watched, with_their_silences))

    def _excuses_of(self, names: list[str]) -> list[Excuse]:
        """Return a service's own excuses, and the times in which work took down a service that it needs."""
        excuses = []
        for pattern, works in self._excuses_by_pattern.items():
            if any(matches("service", pattern, name) for name in names):
                excuses += works
        for work in self.excuses:
            for name in names:
                if name in work.needs:
                    needed_services = work.needs[name]
                    down = self.down_spans(needed_services, work.start, work.end)
                    # An empty scope covers every failure of the service.
                    excuses += [Excuse(start, end, scope={}) for start, end in down]
        return excuses

    def down_spans(self, services: Iterable[str], start: float, end: float) -> list[Span]:
        """Return the times in a period in which any of these services was down by any source, planned or not."""
        down = []
        for service in map(self.inventory.renames.name, services):
            stretches = [stretch for outage in self._outages(service) for stretch in outage.stretches]
            for recorded in self.record.recorded_traffic.get(service, {}).values():
                stretches += recorded.stretches(part=None)
            down += [stretch.span for stretch in stretches if stretch.share >= DOWN_SHARE]
            for time in self.failing_times(service):
                if time.share >= DOWN_SHARE:
                    down.append((time.started_at, time.ended_at))
        return clip(union(down), start, end)

    # --- For reading the ledger ---

    @cached_property
    def limited_masks(self) -> dict[str, list[Mask]]:
        """Each service's masks that are limited to some parts, zones or hosts.

        A *mask* is a time in which some failed requests do not count. To apply one of these, the failures of the single
        parts or hosts must be read from the ledger, and not only those of the whole service.
        """
        by_service = {}
        for service in self._scraped | {name for name, own in self.inventory.services.items() if own.part_labels}:
            by_service[service] = [mask for mask in self.masks_of(service) if mask.names_parts or mask.names_hosts]
        return by_service

    def masks_of(self, service: str) -> list[Mask]:
        """Return all of a service's masks."""
        if service not in self._masks:
            outages = self._outages(service)
            evidence = UptimeEvidence(service=service, outages=outages, failing_times=self.failing_times(service))
            self._masks[service] = evidence.masks_of(self._excuses_of(self.inventory.renames.all_names(service)))
        return self._masks[service]

    def unexplained_share(self, service: str, counted: Stretch, probe_seconds: float) -> float:
        """Return the share that failed in the part of an interval in which the engine was not running.

        ``counted`` is the whole interval, with the share of its probes that failed. For example, its counts amount to
        90 s of downtime, recorded outages explain 30 s, and the engine was off for 120 s. The result is then 60 / 120.
        """
        explained = []  # the seconds of downtime that each recorded stretch has within the interval
        for outage in self._outages(service):
            if outage.started_at >= counted.end:
                continue
            for stretch in outage.stretches:
                if stretch.start <= counted.end and counted.start < stretch.end:
                    overlap_seconds = min(counted.end, stretch.end) - max(counted.start, stretch.start)
                    explained.append(overlap_seconds * stretch.share)
        counted_downtime_seconds = counted.seconds
        unexplained_seconds = counted_downtime_seconds - sum(explained)
        interval_so_far = (counted.start, min(counted.end, self.at))
        unrecorded_seconds = length(subtract([interval_so_far], self._never_estimated))
        # Counts may differ from a recorded stretch by one probe at each of its two ends. That is no further downtime.
        tolerance_seconds = 2 * probe_seconds * len(explained)
        if not unrecorded_seconds or unexplained_seconds <= tolerance_seconds:
            return 0.0
        return min(1.0, unexplained_seconds / unrecorded_seconds)

    def unrecorded(self, start: float, end: float) -> list[Span]:
        """Return the ledger's intervals in this time whose results the engine has not recorded."""
        watched = self.record.watched
        running = clip(watched.running, start, end)
        # A record that was read from the engine's file ends at its last snapshot. The engine has gone on since, for up
        # to the longest time between two snapshots, which is SNAPSHOT_REST_SECONDS.
        if watched.running:
            _, saved_at = watched.running[-1]
            running.append((saved_at, saved_at + SNAPSHOT_REST_SECONDS))
        record_began_at = watched.estimated_until
        running = clip(union(running), record_began_at, inf)
        recorded_intervals = union(whole_intervals(since, until) for since, until in running)
        # The interval in which the record began also has earlier results, so it counts as unrecorded.
        first_whole_interval = interval_of(record_began_at) + INTERVAL_SECONDS
        return subtract([(start, end)], clip(recorded_intervals, first_whole_interval, inf))
