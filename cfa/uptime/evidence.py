"""Hold everything that is known about a service, or about one of its parts (pure)."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace

from cfa.uptime.excuses import Excuse
from cfa.uptime.ledger.interval_shares import NO_SHARES, IntervalShares
from cfa.uptime.masks import Mask, lone_client_masks, masks_of, times_masked_for_all
from cfa.uptime.record import FailingTime, RecordedOutage
from cfa.uptime.source_requests import SourceRequests
from cfa.uptime.unknown import Unknown, UnknownTimes
from fivenines_core.model.late_counts import LATE_SECONDS
from fivenines_core.model.spans import Span, Stretch, intersect, subtract, union
from fivenines_core.wire.recorded_times import RecordedTime
from fivenines_core.wire.traffic import ALL_SOURCES, EvidenceSource, TrafficSource


@dataclass(frozen=True, slots=True, kw_only=True)
class UptimeEvidence:
    """The findings of the sources that count for an uptime."""

    service: str
    sources: Sequence[EvidenceSource] = ALL_SOURCES
    outages: Sequence[RecordedOutage] = ()
    """The outages of its checks, and those that operators have recorded."""
    excuses: Sequence[Excuse] = ()
    """Planned work and exclusions. A scope is empty, unless it is limited to a zone, an address, a check or a part."""
    checked_time: Sequence[Span] = ()
    """The times in which the engine recorded the results of checks."""
    estimated: IntervalShares = NO_SHARES
    """The failed probes of the other times."""
    requests: Sequence[SourceRequests] = ()
    traffic_time: Sequence[Span] = ()
    """The times in which servers or clients were watched (:mod:`cfa.uptime.traffic_times`)."""
    read_time: Sequence[Span] = ()
    """Like ``traffic_time``, but with the times in which a pushed log had no lines, which are not watched."""
    sample_seconds: Mapping[TrafficSource, float] = field(default_factory=dict)
    """The time between two counts of each source that is no log."""
    failing_times: Sequence[FailingTime] = ()
    """When the engine saw its requests fail."""
    explanations: Sequence[RecordedTime] = ()
    """The public reasons that operators have given for its outages in some times. No figure depends on them."""
    unknown: UnknownTimes | None = None
    """What the sources do not know. It is None if there is no figure either."""
    part: str | None = None

    def with_recorded(self, downtime: Sequence[RecordedTime]) -> UptimeEvidence:
        """Return the evidence with some downtime that operators have recorded. It takes the place of any estimate."""
        if not downtime:
            return self
        outages = [
            RecordedOutage(
                id=f"{each.id} {each.service}",
                service=self.service,
                started_at=each.start,
                stretches=(Stretch(each.start, each.end),),
                by_operator=each,
            )
            for each in downtime
        ]
        estimated = IntervalShares(
            subtract(self.estimated.watched, union((each.start, each.end) for each in downtime)),
            self.estimated.failures,
        )
        return replace(self, outages=[*self.outages, *outages], estimated=estimated)

    def masks_of(self, excuses: Iterable[Excuse]) -> list[Mask]:
        """Return the masks, or times in which some failed requests do not count, that follow from these excuses.

        The result always includes the masks of the small clients that failed while all others worked.
        """
        masks = list(lone_client_masks(self.failing_times))
        for excuse in excuses:
            masks += masks_of(excuse, self.outages, self.failing_times)
        return masks

    def unknown_in(self, counted: Sequence[Span]) -> Unknown:
        """Return what is unknown of some times. Planned work, exclusions and total outages never are."""
        if self.unknown is None or not counted or not self.unknown.has_any(counted):
            return Unknown()
        excused = times_masked_for_all(self.masks_of(self.excuses))
        total = union(stretch.span for outage in self.outages for stretch in outage.stretches if stretch.share == 1)
        # An outage of the checks may span a stop of the canaries, which is then no downtime.
        down = [*intersect(total, self.probed_time), *self.recorded_downtime]
        return self.unknown.within(counted, self.part, explained=[*excused, *down])

    def is_over(self, counted: Sequence[Span]) -> bool:
        """Return whether some times have passed. The last 30 days have, although their end is rounded up."""
        _, end = counted[-1]
        return self.unknown is None or end <= self.unknown.at + LATE_SECONDS

    def common(self) -> UptimeEvidence | None:
        """Return a copy without the excuses of single parts, or None if there are no such excuses.

        One customer must not learn of work on another.
        """
        common = [excuse for excuse in self.excuses if not excuse.names_parts]
        return replace(self, excuses=common) if len(common) < len(self.excuses) else None

    @property
    def probed_time(self) -> Sequence[Span]:
        """The times in which checks had results, recorded or not."""
        return _joined(self.checked_time, self.estimated.watched)

    @property
    def watched_time(self) -> Sequence[Span]:
        """The times in which any source had results, or which an operator has recorded as downtime."""
        return _joined(_joined(self.probed_time, self.traffic_time), self.recorded_downtime)

    @property
    def records(self) -> list[RecordedTime]:
        """The operators' records of downtime, and their explanations. Each may have a public reason."""
        return [*(outage.by_operator for outage in self.outages if outage.by_operator), *self.explanations]

    @property
    def recorded_downtime(self) -> list[Span]:
        """The times that operators have recorded as downtime."""
        return union((outage.started_at, outage.ended_at) for outage in self.outages if outage.by_operator)

    @property
    def planned_work(self) -> list[Excuse]:
        """The excuses that are no exclusions."""
        return [excuse for excuse in self.excuses if excuse.is_planned_work]

    @property
    def planned_time(self) -> list[Span]:
        """The times of planned work on the whole service."""
        return union((work.start, work.end) for work in self.excuses if work.is_for_everything and work.is_planned_work)


def _joined(spans: Sequence[Span], others: Sequence[Span]) -> Sequence[Span]:
    """Return the times that are in either. Most services have only one of the two, and need no merge."""
    if spans and others:
        return union([*spans, *others])
    return spans or others
