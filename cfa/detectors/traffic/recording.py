"""Measure the downtime of a service's failing traffic, for the uptime record (pure)."""

from collections.abc import Collection, Iterator, Mapping, Sequence

import msgspec

from cfa.detectors.traffic.lone_client import LoneClient
from cfa.detectors.traffic.outage import TrafficOutage
from cfa.detectors.traffic.part_downtime import NamedParts
from cfa.detectors.traffic.source import SourceTraffic
from cfa.statistics.count_policy import TICK_SECONDS
from cfa.statistics.spans import Span, Stretch
from cfa.uptime.counted_downtime import KEPT_SECONDS, KnownTimes
from cfa.uptime.record import RecordedOutage
from fivenines_core.model.formatting import failed_percent
from fivenines_core.wire.traffic import FailingTraffic, TrafficSource

Sources = Mapping[TrafficSource, SourceTraffic]


class Recording(msgspec.Struct):
    """The open outage of each source."""

    outages: dict[TrafficSource, TrafficOutage] = {}
    latest_downtime: dict[TrafficSource, tuple[Stretch, ...]] = {}
    named: dict[TrafficSource, NamedParts] = {}
    """The downtime and the parts of the latest outage outlive it, to date what a slower source reports later."""

    def downtime(self, counting: Collection[str]) -> tuple[Stretch, ...]:
        """Return the downtime of the open outages, by the sources that are ``counting`` for uptime."""
        return tuple(each for name, outage in self.outages.items() if name in counting for each in outage.stretches)

    def downtime_of(self, part: str, counting: Collection[str]) -> tuple[Stretch, ...]:
        """Return the same for one part."""
        names = [name for name in self.outages if name in counting]
        return tuple(each for name in names for each in self._parts_named_by(name).get(part, ()))

    def measure(
        self, service: str, sources: Sources, lone_client: LoneClient, totally_down: Sequence[Span], now: float
    ) -> list[RecordedOutage]:
        """Bring each source's outage up to date. Return those that have given way to a lone client's, or the reverse."""
        replaced = []
        for name, source in sources.items():
            if not source.has_failures:
                continue
            since, _ = source.failing.first_failing
            _, until = source.failing.last_failing
            is_lone_client = name == "clients" and lone_client.name is not None
            outage = self.outages.get(name)
            if outage and outage.is_reported and outage.is_lone_client != is_lone_client:
                replaced.append(self._recorded(outage, name, is_ongoing=False))
                since = min(outage.until, lone_client.alone_at)
                outage = None
            if outage is None:
                # What failed before the oldest count that is still kept is left to the scattered failures.
                since = min(until, max(since, now - KEPT_SECONDS))
                outage = TrafficOutage(id=f"{now:.3f} {name} {service}", service=service, since=since)
            outage.is_lone_client = is_lone_client
            outage.until = max(outage.until, until)
            outage.is_reported |= any(failure.is_due for failure in source.failures.values())
            quicker = next(
                (key for key, each in sources.items() if 2 * each.sample_seconds <= source.sample_seconds), None
            )
            by_quicker_source = self.latest_downtime.get(quicker, ()) if quicker else ()
            outage.measure(source.counts, KnownTimes(totally_down, by_quicker_source), now)
            self.outages[name] = outage
            self.latest_downtime[name] = tuple(each for each in outage.stretches if each.end > now - KEPT_SECONDS)
            if name not in self.named or self.named[name].outage != outage.id:
                self.named[name] = NamedParts(outage.id, outage.since)
            self.named[name].follow(source.subjects, totally_down, self._parts_named_by(quicker), now)
        return replaced

    def _parts_named_by(self, name: TrafficSource | None) -> dict[str, tuple[Stretch, ...]]:
        return self.named[name].stretches() if name in self.named else {}

    def widen_scopes(self, service: str, sources: Sources, description: FailingTraffic) -> None:
        """Note where the reported outages are, once the counts can show that, and until they recover."""
        failures = [failure for source in sources.values() for failure in source.failures.values()]
        if not any(failure.is_failing and failure.seconds >= TICK_SECONDS for failure in failures):
            return
        scope = {"zone": description.zone} if description.zone else {}
        if description.only_part:
            scope["table"] = f"{service}/{description.only_part}"
        for outage in self.outages.values():
            if outage.is_reported:
                outage.widen_scope(scope)
                outage.was_general |= not description.is_limited_to_parts

    def take_records(self, sources: Sources, incident: str | None) -> list[RecordedOutage]:
        """Return the outages to put on record, and forget those that are over. ``incident`` is that of the alert."""
        records = []
        for name, source in sources.items():
            outage = self.outages.get(name)
            if outage is None:
                continue
            if incident:
                outage.incident = outage.incident or incident
                outage.is_reported = True
            if outage.is_reported:
                is_ongoing = any(failure.is_failing for failure in source.failures.values())
                records.append(self._recorded(outage, name, is_ongoing=is_ongoing))
            if not source.failures:
                del self.outages[name]
        return records

    def pending_outages(self, sources: Sources, now: float) -> Iterator[RecordedOutage]:
        """Yield what fails now, but has not lasted for long enough to be put on record."""
        for name, source in sources.items():
            outage = self.outages.get(name)
            if outage is None or outage.is_reported or source.is_stale(now):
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
