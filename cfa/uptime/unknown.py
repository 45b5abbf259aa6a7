"""Find the times of which nobody knows whether a service worked (pure).

A line's downtime is the *least* that it had. The *most* adds this time, and only a line whose most fits the allowed
downtime has met its objective. A time is unknown if a source that counts owes it or has lost it, or if no source
watched it. A *hole* is a stretch of unknown time without a break.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from itertools import chain
from math import ceil, floor, inf
from typing import NamedTuple

from cfa.uptime.ledger.estimate import TRAFFIC_SOURCES, SourceCounts
from cfa.uptime.owed import Backlog, owed_by
from cfa.uptime.record import Loss, WatchedTime
from cfa.uptime.requests.downtime import slot_times
from cfa.uptime.traffic_times import MAX_IDLE_SECONDS
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.late_counts import GAP_SECONDS, LATE_SECONDS
from fivenines_core.model.spans import Span, clip, intersect, length, subtract, union
from fivenines_core.wire.progress import UnknownReason, UnknownTime
from fivenines_core.wire.slots import SLOT_SECONDS
from fivenines_core.wire.traffic import EvidenceSource, TrafficSource

RESTART_SECONDS = 600.0
"""A hole of up to this length may be a restart, which is no doubt."""
RESTARTS_SHARE = 0.002
"""If the restarts add up to more than this share of the counted time, they all count."""
LAG_SECONDS = 600.0
"""The latest counts are always on their way. They are unknown only once they are this late."""


class Unknown(NamedTuple):
    """The unknown ``times`` of a period, and the length of the restarts that are not among them."""

    times: tuple[UnknownTime, ...] = ()
    restart_seconds: float = 0.0

    @property
    def spans(self) -> list[Span]:
        """The times without their reasons."""
        return union((each.start, each.end) for each in self.times)


@dataclass(frozen=True, kw_only=True, eq=False)
class UnknownTimes:
    """What the ``sources`` that count do not know about one service, as of ``at``. Its parts share this object."""

    service: str
    sources: Sequence[EvidenceSource]
    at: float
    inventory: Inventory
    watched: WatchedTime
    measured: Sequence[Sequence[Span]]
    """Lists of the times in which any of the ``sources`` had results, or could be read."""
    counts: Mapping[int, SourceCounts]
    """What the ledger has of the service, by all sources."""
    failures: Sequence[Span]
    """When the checks or the requests failed, by all sources and in any order."""
    vouched: Sequence[Span]
    _in_periods: dict[tuple[Span, ...], list[tuple[UnknownReason, str, list[Span]]]] = field(default_factory=dict)

    def within(self, counted: Sequence[Span], part: str | None, explained: Sequence[Span]) -> Unknown:
        """Return what is unknown of some ``counted`` times, without those that are ``explained`` or vouched for."""
        times: list[UnknownTime] = []
        taken = union([*explained, *self.vouched])
        for reason, whose, spans in self._by_reason(tuple(counted)):
            if part is None or whose in ("", part):
                times += [UnknownTime(self.service, start, end, reason) for start, end in subtract(spans, taken)]
                taken = union([*taken, *spans])
        times.sort(key=lambda each: each.start)

        restarts = [each for each in times if clip(self._restarts, each.start, each.end)]
        restart_seconds = sum(each.seconds for each in restarts)
        if restart_seconds > RESTARTS_SHARE * length(counted):
            return Unknown(tuple(times))
        return Unknown(tuple(each for each in times if each not in restarts), restart_seconds)

    def has_any(self, counted: Sequence[Span]) -> bool:
        """Return whether :meth:`within` may find anything. Usually it does not, and then need not be asked."""
        return bool(self._by_reason(tuple(counted)))

    @cached_property
    def late(self) -> list[Span]:
        """The times whose failed requests were counted only at their end, and so are spread over them."""
        return union(span for name in self._names for span in self.watched.late.get(name, ()))

    def _by_reason(self, counted: tuple[Span, ...]) -> list[tuple[UnknownReason, str, list[Span]]]:
        """Return each reason with its part, if any, and its counted times. The most telling reason comes first."""
        if counted not in self._in_periods:
            _, end = counted[-1]
            causes = self._causes(has_ended=end < self.at - LATE_SECONDS)
            found = [(reason, part, intersect(_in_whole_seconds(spans), counted)) for reason, part, spans in causes]
            self._in_periods[counted] = [(reason, part, spans) for reason, part, spans in found if spans]
        return self._in_periods[counted]

    def _causes(self, *, has_ended: bool) -> Iterator[tuple[UnknownReason, str, list[Span]]]:
        for loss in self._losses:
            if loss.source in self.sources:
                yield loss.reason, loss.part, self._still_lost(loss)
        for source, owed in self._owed.items():
            if source in self.sources:
                yield "owed", "", clip(owed.earlier, -inf, self.at)
                # A pushed source may be resting. Only the end of a period waits for its next count.
                if has_ended or source not in self._pushed:
                    yield "owed", "", self._unless_lagging([(owed.until, self.at)])
        unwatched = self._unless_lagging(self._unwatched)
        yield "not_yet_watched", "", [(start, end) for start, end in unwatched if start == -inf]
        yield "not_watched", "", [(start, end) for start, end in unwatched if start != -inf]

    def _unless_lagging(self, spans: Sequence[Span]) -> list[Span]:
        return [(start, end) for start, end in spans if start < self.at - LAG_SECONDS or end < self.at]

    @cached_property
    def _names(self) -> list[str]:
        return self.inventory.renames.all_names(self.service)

    @cached_property
    def _losses(self) -> list[Loss]:
        return [loss for name in self._names for loss in self.watched.lost.get(name, ())]

    def _still_lost(self, loss: Loss) -> list[Span]:
        """Leave out what was read back after reading had passed over it."""
        if loss.reason != "unreadable":
            return loss.spans
        read_back = (self.watched.read_back.get(name, {}).get(loss.source, ()) for name in self._names)
        return subtract(loss.spans, union(span for spans in read_back for span in spans))

    @cached_property
    def _owed(self) -> dict[TrafficSource, Backlog]:
        settings = self.inventory.services.get(self.service)
        configured = settings.part_labels if settings else ()
        return {each: owed_by(self.watched.progress, self.inventory, (self.service, each)) for each in configured}

    @cached_property
    def _pushed(self) -> set[TrafficSource]:
        """The sources that have counts, and that the collector does not read by itself."""
        settings = self.inventory.services.get(self.service)
        with_counts = {TRAFFIC_SOURCES[number] for number in self.counts if number in TRAFFIC_SOURCES}
        return with_counts - settings.polled_sources if settings else with_counts

    @cached_property
    def _unwatched(self) -> list[Span]:
        """The times that no source has watched. A pushed source's silence is left to the search for gaps."""
        unwatched = subtract([(-inf, self.at)], union(chain(*self.measured, self.watched.outside_log)))
        sources = self._pushed.intersection(self.sources)
        pushed = (counts for number, counts in self.counts.items() if TRAFFIC_SOURCES.get(number) in sources)
        pushed_since = min((counts.watched[0][0] for counts in pushed if counts.watched), default=inf)
        return [(start, end) for start, end in unwatched if start < pushed_since or end - start > MAX_IDLE_SECONDS]

    @cached_property
    def _restarts(self) -> list[Span]:
        """The short holes in which fivenines was off or another source saw successes, and that adjoin no outage."""
        holes = union(span for _, _, spans in self._causes(has_ended=False) for span in _in_whole_seconds(spans))
        short = [(start, end) for start, end in holes if end - start <= RESTART_SECONDS]
        if not short:
            return []
        outages = union((start - LATE_SECONDS, end + LATE_SECONDS) for start, end in self._outages())
        short = [hole for hole in short if not clip(outages, *hole)]
        while_off = self._while_off(short)
        harmless = union([*while_off, *self._with_successes([hole for hole in short if hole not in while_off])])
        covered = ((start, end, length(clip(harmless, start, end))) for start, end in short)
        # A source is read again a moment after fivenines has started, so a hole is a little longer than its cause.
        return [(start, end) for start, end, seconds in covered if seconds and end - start - seconds <= GAP_SECONDS]

    def _outages(self) -> Iterator[Span]:
        """Yield the recorded failures, and the slots in which most requests failed. No alert saw those read back."""
        yield from self.failures
        for counts in self.counts.values():
            slots = counts.requests.slots
            yield from ((at, at + SLOT_SECONDS) for at in slot_times(slots.starts)[slots.failed > slots.good].tolist())

    def _while_off(self, holes: Sequence[Span]) -> list[Span]:
        # A check gets a result whatever the service does. If only checks count, the canaries must have been off.
        has_requests = any(source in self.sources for source in self._owed)
        return subtract(holes, self.watched.receiving) if has_requests else list(holes)

    def _with_successes(self, holes: Sequence[Span]) -> Iterator[Span]:
        for name in self._names:
            yield from intersect(intersect(holes, self.watched.services.get(name, [])), self.watched.running)
        were_read = intersect(holes, union(span for name in self._names for span in self.watched.traffic.get(name, ())))
        for number, source in TRAFFIC_SOURCES.items():
            if number in self.counts:
                # The ledger knows successes only by interval. Those around a source's own hole say nothing about it.
                own_holes = [span for loss in self._losses if loss.source == source for span in loss.spans]
                own_holes += self._owed[source].spans if source in self._owed else []
                yield from subtract(intersect(were_read, self.counts[number].requests.worked), union(own_holes))


def _in_whole_seconds(spans: Sequence[Span]) -> list[Span]:
    return union((start if start == -inf else floor(start), ceil(end)) for start, end in spans if start < end)
