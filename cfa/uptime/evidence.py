"""Hold everything that is known about a service, or about one of its parts (pure)."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace

from cfa.uptime.excuses import Excuse
from cfa.uptime.ledger.interval_shares import NO_SHARES, IntervalShares
from cfa.uptime.masks import Mask, lone_client_masks, masks_of
from cfa.uptime.record import FailingTime, RecordedOutage
from cfa.uptime.source_requests import SourceRequests
from fivenines_core.model.spans import Span, union
from fivenines_core.wire.traffic import ALL_SOURCES, EvidenceSource, TrafficSource


@dataclass(frozen=True, slots=True, kw_only=True)
class UptimeEvidence:
    """The findings of the sources that count for an uptime."""

    service: str
    sources: Sequence[EvidenceSource] = ALL_SOURCES
    outages: Sequence[RecordedOutage] = ()
    """The outages of its checks."""
    excuses: Sequence[Excuse] = ()
    """Planned work and exclusions. A scope is empty, unless it is limited to a zone, an address, a check or a part."""
    checked_time: Sequence[Span] = ()
    """The times in which the engine recorded the results of checks."""
    estimated: IntervalShares = NO_SHARES
    """The failed probes of the other times."""
    requests: Sequence[SourceRequests] = ()
    traffic_time: Sequence[Span] = ()
    """The times in which servers or clients were read."""
    read_time: Sequence[Span] = ()
    """The same, with the times in which a log could be read but had no lines."""
    sample_seconds: Mapping[TrafficSource, float] = field(default_factory=dict)
    """The time between two counts of each source that is no log."""
    failing_times: Sequence[FailingTime] = ()
    """When the engine saw its requests fail."""

    def masks_of(self, excuses: Iterable[Excuse]) -> list[Mask]:
        """Return the masks of some of its excuses, and those of lone clients."""
        masks = list(lone_client_masks(self.failing_times))
        for excuse in excuses:
            masks += masks_of(excuse, self.outages, self.failing_times)
        return masks

    def common(self) -> "UptimeEvidence | None":
        """Return a copy without the excuses of single parts, or None if there are no such excuses.

        One customer must not learn of work on another. A scope names a part under the key ``table``.
        """
        common = [excuse for excuse in self.excuses if "table" not in excuse.scope]
        return replace(self, excuses=common) if len(common) < len(self.excuses) else None

    @property
    def probed_time(self) -> Sequence[Span]:
        """The times in which checks had results, recorded or not."""
        return _joined(self.checked_time, self.estimated.watched)

    @property
    def watched_time(self) -> Sequence[Span]:
        """The times in which any source had results."""
        return _joined(self.probed_time, self.traffic_time)

    @property
    def planned_time(self) -> list[Span]:
        """The times of planned work on the whole service."""
        return union((work.start, work.end) for work in self.excuses if work.is_for_everything and not work.note)


def _joined(spans: Sequence[Span], others: Sequence[Span]) -> Sequence[Span]:
    """Return the times that are in either. Most services have only one of the two, and need no merge."""
    return union([*spans, *others]) if spans and others else spans or others
