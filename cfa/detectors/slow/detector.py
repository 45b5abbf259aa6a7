"""Sort the timed responses in the feed into fast and slow ones, and judge each service every ten seconds (pure).

A count is dated by its arrival, so that no writer's clock matters. One that is too old to page is left out.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

import msgspec

from cfa.config import CfaConfig
from cfa.detectors.slow.own_probes import CountedProbes, HeldCounts, possible_probes
from cfa.detectors.slow.places import Place, locate
from cfa.detectors.slow.report import Counts, SlowReport, TimingSource
from cfa.detectors.slow.rules import STILL_SLOW_SHARE, summed
from cfa.detectors.slow.source import SourceResponses
from cfa.detectors.traffic.model.thresholds import MAX_LATE_SECONDS
from cfa.incidents.removal import NO_LONGER_WATCHED
from cfa.statistics.count_policy import TICK_SECONDS
from fivenines_core.model.resources import owner_of, service_of
from fivenines_core.wire.categories import Level, Source
from fivenines_core.wire.latency_limit import buckets_within
from fivenines_core.wire.marks import NEVER, ServiceName, Timestamp
from fivenines_core.wire.series import FeedEntry, Reading, Series
from fivenines_core.wire.traffic import UNSPLIT

SOURCES: Mapping[Source, TimingSource] = {Source.CANARY: "checks", Source.SERVER: "servers", Source.CUSTOMER: "clients"}
ATTEMPTS_SECONDS = 3_600.0
LATEST_SECONDS = 90.0


class ServiceResponses(msgspec.Struct, omit_defaults=True):
    """The responses that one latency objective is about."""

    limit_ms: float
    sources: dict[TimingSource, SourceResponses] = {}
    probes: CountedProbes = msgspec.field(default_factory=CountedProbes)
    attempts_at: dict[str, Timestamp] = {}
    """When each client last counted single attempts. Its whole calls would count them again."""

    def source(self, name: TimingSource) -> SourceResponses:
        """Return the responses of a source, which is added if it is new."""
        if name not in self.sources:
            self.sources[name] = SourceResponses(are_probes=name == "checks")
        return self.sources[name]


class _StoredResponses(msgspec.Struct):
    responses: dict[ServiceName, ServiceResponses] = {}
    """By the name of the objective: that of a service, or of a part that has its own."""
    ticked_at: Timestamp = NEVER


class SlowDetector:
    """The detector for the slow responses of all services."""

    stored_type = _StoredResponses

    def __init__(self, config: CfaConfig) -> None:
        self._inventory = config.inventory
        self._objectives = config.slow_services
        self._state = _StoredResponses()

    def ingest(self, entry: FeedEntry, at: float) -> None:
        """Count the responses of a feed entry."""
        for reading, refused in self._timed_readings(entry):
            resource = reading.series.resource
            name = resource if resource in self._objectives else service_of(resource, reading.series.operation)
            if name in self._objectives and at - reading.at <= MAX_LATE_SECONDS:
                self._count(name, reading, refused, at)

    def _timed_readings(self, entry: FeedEntry) -> Iterator[tuple[Reading, int]]:
        """Yield each reading that has durations, with the number of its successes that got a 4xx."""
        yield from ((reading, 0) for reading in entry.readings if reading.latency)
        for parts in (each for each in entry.by_part if each.latency):
            for reading in parts.readings():
                if reading.latency:
                    yield reading, parts.refused_successes.get(_part_of(reading.series), 0)

    def _count(self, name: str, reading: Reading, refused: int, at: float) -> None:
        series = reading.series
        objective = self._objectives[name]
        responses = self.responses_of(name)
        if series.level is Level.ATTEMPT and series.source is Source.CUSTOMER:
            responses.attempts_at[series.host] = at
        if series.level is Level.CALL and series.host in responses.attempts_at:
            return

        slow_buckets = reading.latency[buckets_within(objective.limit_ms) :]
        counts = Counts(at - reading.covered_seconds, at, total=sum(reading.latency), slow=sum(slow_buckets))
        service = self._inventory.services[owner_of(name)]
        if series.source is Source.CANARY and series.check in service.probed_parts:
            responses.probes.add(counts)
        if series.level is Level.CONFIRM:  # the servers count a retry too, but it is no sample of the probes
            return

        source = responses.source(SOURCES[series.source])
        if refused and source.finding and source.finding.pages:  # a service that answers 404 at once has not recovered
            counts = msgspec.structs.replace(counts, total=max(counts.slow, counts.total - refused))
        if source.places or counts.share > 1 - objective.objective:
            _count_places(source, reading, slow_buckets)
        if series.source is Source.SERVER and service.probed_parts:
            possible = possible_probes(service, _part_of(series), counts, reading.probes_max)
            responses.probes.held.append(HeldCounts(counts, possible))
            return
        source.add(counts)

    def responses_of(self, name: str) -> ServiceResponses:
        """Return the responses that the objective of this name is about."""
        if name not in self._state.responses:
            self._state.responses[name] = ServiceResponses(self._objectives[name].limit_ms)
        return self._state.responses[name]

    # --- Ticks ---

    def begin_tick(self, at: float) -> dict[str, list[str]]:
        """If a tick is due, return the services to judge, each with the names of its objectives."""
        names: dict[str, list[str]] = {}
        if at // TICK_SECONDS > self._state.ticked_at // TICK_SECONDS:
            self._state.ticked_at = at
            for name in sorted(self._state.responses):
                names.setdefault(owner_of(name), []).append(name)
        return names

    def judge(
        self, names: Sequence[str], now: float, *, resolved_at: float, is_down: bool
    ) -> tuple[SlowReport | None, str]:
        """Return a service's worst finding, and the reason if a finding has just ended.

        ``resolved_at`` is when an operator last resolved its alert.
        """
        reports = []
        end_reason = ""
        for name in names:
            if name not in self._objectives:
                del self._state.responses[name]
                end_reason = NO_LONGER_WATCHED
                continue
            responses = self._state.responses[name]
            for counts in responses.probes.release(now):
                responses.source("servers").add(counts)
            responses.attempts_at = {
                host: at for host, at in responses.attempts_at.items() if now - at < ATTEMPTS_SECONDS
            }
            for source in responses.sources.values():
                if source.ended_at < resolved_at:
                    source.forget(resolved_at)
                if is_down:
                    source.down_at = now
                end_reason = source.judge(self._objectives[name].objective, now) or end_reason
            if report := self._report(name):
                reports.append(report)
        return max(reports, key=lambda each: (each.finding.pages, each.finding.first_share), default=None), end_reason

    def is_slow_now(self, names: Sequence[str], now: float) -> bool:
        """Return whether a service's latest responses are too slow for an all-clear, even if no rule holds yet."""
        for name in self._objectives.keys() & names:
            limit = max(STILL_SLOW_SHARE, 1 - self._objectives[name].objective)
            for source in self._state.responses[name].sources.values():
                latest = [tick for tick in source.ticks if now - tick.until <= LATEST_SECONDS]
                if latest and summed(latest).share > limit:
                    return True
        return False

    def _report(self, name: str) -> SlowReport | None:
        objective = self._objectives[name]
        slow = {kind: source for kind, source in self._state.responses[name].sources.items() if source.finding}
        findings = [source.finding for source in slow.values() if source.finding]
        if not findings:
            return None
        worst = max(findings, key=lambda finding: (finding.pages, finding.first_share))
        places = [source.places for source in slow.values()]
        where = locate(owner_of(name), places, 1 - objective.objective, objective.limit_ms, worst.counts.since)
        return SlowReport(msgspec.structs.replace(worst), objective.limit_ms, tuple(sorted(slow)), where)

    # --- Snapshots ---

    def state(self) -> _StoredResponses:
        """Return the state to store in a snapshot."""
        return self._state

    def load(self, state: Any) -> None:
        """Restore a decoded :meth:`state`. What was slow by another limit opens no further finding."""
        self._state = msgspec.convert(state, _StoredResponses)
        for name, responses in self._state.responses.items():
            if name in self._objectives and responses.limit_ms != self._objectives[name].limit_ms:
                responses.limit_ms = self._objectives[name].limit_ms
                for source in responses.sources.values():
                    source.reset_counts(self._state.ticked_at)


def _count_places(source: SourceResponses, reading: Reading, slow_buckets: Sequence[int]) -> None:
    series = reading.series
    names = {
        # The ``zone`` of a canary or a client is where it asks from.
        "zone": series.zone if series.source is Source.SERVER else series.address_zone,
        "version": series.software_version,
        "check": series.check if series.source is Source.CANARY else None,
        "part": None if series.source is Source.CANARY else _part_of(series),
    }
    for kind, name in names.items():
        if name:
            source.places.setdefault(kind, {}).setdefault(name, Place()).add(sum(reading.latency), slow_buckets)


def _part_of(series: Series) -> str:
    return (series.part.name if series.part else "") or UNSPLIT
