"""Judge one service's traffic at each tick, and measure its outages (pure)."""

from collections.abc import Iterator, Sequence

import msgspec

from cfa.config.policy import TRAFFIC_WAIT_SECONDS
from cfa.detectors.traffic.describe import describe, failing_parts
from cfa.detectors.traffic.lone_client import LoneClient
from cfa.detectors.traffic.outage import TrafficOutage
from cfa.detectors.traffic.own_probes import OwnProbes
from cfa.detectors.traffic.part import Limits
from cfa.detectors.traffic.part_downtime import NamedParts
from cfa.detectors.traffic.report import TrafficFailure, TrafficReport
from cfa.detectors.traffic.source import SourceTraffic
from cfa.detectors.traffic.spread import spreads_of
from cfa.incidents.removal import NO_LONGER_WATCHED
from cfa.statistics.count_policy import TICK_SECONDS
from cfa.statistics.spans import Span, Stretch
from cfa.uptime.counted_downtime import KEPT_SECONDS, KnownTimes
from cfa.uptime.record import RecordedOutage
from fivenines_core.model.formatting import failed_percent
from fivenines_core.model.inventory import MonitoredService
from fivenines_core.wire.traffic import OTHER, UNSPLIT, FailingTraffic, TrafficSource

MIN_ALLOWED = 1e-9
"""The test needs a share above zero, even for an objective of 100 %."""


class ServiceTraffic(msgspec.Struct):
    """The sources of one service, and its own probes by route."""

    sources: dict[TrafficSource, SourceTraffic] = {}
    probes: dict[str, OwnProbes] = {}
    lone_client: LoneClient = msgspec.field(default_factory=LoneClient)
    stale: set[TrafficSource] = set()
    """The sources that were failing when their counts stopped."""
    named: dict[TrafficSource, NamedParts] = {}
    """The parts of each source's latest outage. They outlive it, to date what a slower source reports later."""

    @property
    def has_failures(self) -> bool:
        """True if a source has an open failure."""
        return any(source.failures for source in self.sources.values())

    def source(self, name: TrafficSource) -> SourceTraffic:
        """Return a source, which is created if it is new."""
        if name not in self.sources:
            self.sources[name] = SourceTraffic()
        return self.sources[name]

    def record_probes(self, route: str, at: float, good: int, bad: int) -> None:
        """Note our own probes. Servers that do not count by route, but by tenant, have them among the other requests."""
        servers = self.sources.get("servers")
        is_a_part = route == UNSPLIT or (servers is not None and route in servers.parts)
        self.probes.setdefault(route if is_a_part else OTHER, OwnProbes()).add(at, good, bad)

    def tick(self, service: MonitoredService, false_pages_per_year: float, now: float) -> None:
        """Judge the counts that have arrived. The parts share the service's allowance of false pages."""
        part_count = sum(len(source.parts) for source in self.sources.values())
        limits = Limits(
            allowed=_allowed(service),
            wait_seconds=max(TRAFFIC_WAIT_SECONDS, service.page_after_seconds or 0.0),
            false_pages_per_year=false_pages_per_year / max(1, part_count),
        )
        for name, source in self.sources.items():
            if name in service.part_labels:
                source.follow_label(service.part_labels[name], now)
            source.tick(limits, now)

        failing = [name for name, source in self.sources.items() if source.failures]
        self.stale = {name for name in failing if self.sources[name].is_stale(now)}
        self.lone_client.follow(self.sources, limits.allowed, now)
        self.named = {name: parts for name, parts in self.named.items() if _has_failed_lately(self.sources[name], now)}

    # --- The report to the alert ---

    def report(self, service: MonitoredService, now: float) -> TrafficReport:
        """Describe the open failures, of which there must be one. Those that are over have their ``end_reason``."""
        failures = [failure for name in self.sources for failure in self._failures_of(name, service, now)]
        parts = {part for source in self.sources.values() if source.failures for part in failing_parts(source)}
        description = describe(self._sources_to_describe(), service.part_labels, self.lone_client.name)
        # To a balancer that knows no tenants, one tenant's failure looks like a general one.
        if description.only_part:
            parts = {description.only_part}
        charged = [source.outage for name, source in self.sources.items() if name in service.uptime_from]
        current = self._current_sources()
        allowed = _allowed(service)
        working = {name for name, each in current.items() if each.failures.keys() == each.recovered_parts(allowed)}
        return TrafficReport(
            failures=tuple(failures),
            parts=tuple(sorted(parts)),
            spreads=spreads_of(current, now),
            working_sources=working,
            description=description,
            stretches=tuple(stretch for outage in charged if outage for stretch in outage.stretches),
        )

    def _current_sources(self) -> dict[TrafficSource, SourceTraffic]:
        return {name: source for name, source in self.sources.items() if name not in self.stale}

    def _sources_to_describe(self) -> dict[TrafficSource, SourceTraffic]:
        """Return the sources with current counts, unless only a stale one has a failure."""
        current = self._current_sources()
        return current if any(source.failures for source in current.values()) else self.sources

    def _failures_of(self, name: TrafficSource, service: MonitoredService, now: float) -> Iterator[TrafficFailure]:
        source = self.sources[name]
        reasons = source.end_reasons(_allowed(service), now)
        was_removed = source.part_label is not None and name not in service.part_labels
        if was_removed:
            reasons = dict.fromkeys(source.failures, NO_LONGER_WATCHED)
        main_parts = failing_parts(source)
        for part, failure in source.failures.items():
            severity = failure.severity
            if self.lone_client.name and severity == "page":
                severity = "ticket"
            yield TrafficFailure(
                source=name,
                part=part,
                severity=severity,
                first_count=failure.counted.first_failing,
                last_count=failure.counted.last_failing,
                worked_at=failure.worked_at,
                split_at=source.split_at,
                share=failure.latest.share,
                held_share=failure.held_share,
                held_since=failure.held_since,
                deserves_page_now=not self.lone_client.name and failure.deserves_page_now(_allowed(service)),
                is_main=part in main_parts,
                is_new=failure.found_at == now,
                has_failed_in_tick=source.parts[part].failed_at == now,
                is_failing=failure.is_failing or source.misses_failing_host(failure),
                is_stale=name in self.stale,
                end_reason=reasons.get(part, ""),
            )

    def end_failures(self, report: TrafficReport) -> None:
        """Forget the failures whose end the alert has been told."""
        for failure in report.failures:
            if failure.end_reason:
                self.sources[failure.source].parts[failure.part].end_failure()

    def end_failures_found_by(self, at: float) -> bool:
        """Forget the failures that an operator's resolve has dealt with, and return whether there were any.

        If they go on, they are found anew.
        """
        have_some_ended = False
        for source in self.sources.values():
            for name, failure in source.failures.items():
                if failure.found_at <= at:
                    source.parts[name].end_failure()
                    have_some_ended = True
        return have_some_ended

    # --- Downtime ---

    def measure(self, service: str, totally_down: Sequence[Span], now: float) -> list[RecordedOutage]:
        """Bring each source's outage up to date. Return those that have given way to a lone client's, or the reverse."""
        replaced = []
        for name, source in self.sources.items():
            if not source.failures:
                continue
            since, _ = source.failing.first_failing
            _, until = source.failing.last_failing
            is_lone_client = name == "clients" and self.lone_client.name is not None
            outage = source.outage
            if outage and outage.is_reported and outage.is_lone_client != is_lone_client:
                replaced.append(self._recorded(outage, name, is_ongoing=False))
                since = min(outage.until, self.lone_client.alone_at)
                outage = None
            if outage is None:
                # What failed before the oldest count that is still kept is left to the scattered failures.
                since = min(until, max(since, now - KEPT_SECONDS))
                outage = TrafficOutage(id=f"{now:.3f} {name} {service}", service=service, since=since)
            outage.is_lone_client = is_lone_client
            outage.until = max(outage.until, until)
            outage.is_reported |= any(failure.severity != "watch" for failure in source.failures.values())
            source.latest_sample_seconds = source.sample_seconds
            quicker = self._quicker_than(name)
            by_quicker_source = self.sources[quicker].latest_downtime if quicker else ()
            outage.measure(source.counts, KnownTimes(totally_down, by_quicker_source), now)
            source.outage = outage
            source.latest_downtime = tuple(each for each in outage.stretches if each.end > now - KEPT_SECONDS)
            self._measure_parts(name, outage, totally_down, now)
        return replaced

    def _measure_parts(
        self, name: TrafficSource, outage: TrafficOutage, totally_down: Sequence[Span], now: float
    ) -> None:
        if name not in self.named or self.named[name].outage != outage.id:
            self.named[name] = NamedParts(outage.id, outage.since)
        by_quicker_source = self._parts_named_by(self._quicker_than(name))
        self.named[name].follow(self.sources[name].failures, totally_down, by_quicker_source, now)

    def _parts_named_by(self, name: TrafficSource | None) -> dict[str, tuple[Stretch, ...]]:
        return self.named[name].stretches() if name in self.named else {}

    def _quicker_than(self, name: TrafficSource) -> TrafficSource | None:
        """Return the other source, if that is sampled at least twice as often."""
        for other, source in self.sources.items():
            if 2 * source.latest_sample_seconds <= self.sources[name].latest_sample_seconds:
                return other
        return None

    def widen_scopes(self, service: str, description: FailingTraffic) -> None:
        """Note where the reported outages are, once the counts can show that, and until they recover."""
        failures = [failure for source in self.sources.values() for failure in source.failures.values()]
        if not any(failure.is_failing and failure.seconds >= TICK_SECONDS for failure in failures):
            return
        scope = {"zone": description.zone} if description.zone else {}
        if description.only_part:
            scope["table"] = f"{service}/{description.only_part}"
        for source in self.sources.values():
            if source.outage and source.outage.is_reported:
                source.outage.widen_scope(scope)
                source.outage.was_general |= not description.is_limited_to_parts

    def take_records(self, incident: str | None) -> list[RecordedOutage]:
        """Return the outages to put on record, and forget those that are over. ``incident`` is that of the alert."""
        records = []
        for name, source in self.sources.items():
            outage = source.outage
            if outage is None:
                continue
            if incident:
                outage.incident = outage.incident or incident
                outage.is_reported = True
            if outage.is_reported:
                is_ongoing = any(failure.is_failing for failure in source.failures.values())
                records.append(self._recorded(outage, name, is_ongoing=is_ongoing))
            if not source.failures:
                source.outage = None
        return records

    def pending_outages(self) -> Iterator[RecordedOutage]:
        """Yield what fails now, but has not lasted for long enough to be put on record."""
        for name, source in self.sources.items():
            outage = source.outage
            if outage is None or outage.is_reported or name in self.stale:
                continue
            if any(failure.is_failing for failure in source.failures.values()):
                yield self._recorded(outage, name, is_ongoing=True)

    def _recorded(self, outage: TrafficOutage, source: TrafficSource, *, is_ongoing: bool) -> RecordedOutage:
        share = sum(stretch.seconds for stretch in outage.stretches) / max(1.0, outage.until - outage.since)
        return RecordedOutage(
            id=outage.id,
            service=outage.service,
            started_at=outage.since,
            stretches=outage.stretches,
            incident=outage.incident,
            summary="one client failed" if outage.is_lone_client else f"{failed_percent(share)} of requests failed",
            scope=outage.scope or {},
            is_ongoing=is_ongoing,
            source=source,
            is_limited_to_parts=not outage.was_general,
            parts={} if outage.is_lone_client else self._parts_named_by(source),
        )


def _allowed(service: MonitoredService) -> float:
    return max(MIN_ALLOWED, 1.0 - service.objective)


def _has_failed_lately(source: SourceTraffic, now: float) -> bool:
    return source.outage is not None or any(each.end > now - KEPT_SECONDS for each in source.latest_downtime)
