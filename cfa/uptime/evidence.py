"""Hold everything that is known about a service, or about one of its parts (pure)."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from cfa.config.policy import LONE_CLIENT_SHARE
from cfa.uptime.excuses import Excuse
from cfa.uptime.ledger.estimate import SourceCounts
from cfa.uptime.ledger.interval_shares import NO_SHARES, IntervalShares
from cfa.uptime.read_back import Limit
from cfa.uptime.record import RecordedOutage
from fivenines_core.model.spans import Span, union
from fivenines_core.wire.marks import NEVER


@dataclass(frozen=True, slots=True, kw_only=True)
class UptimeEvidence:
    """The findings of the sources that count for an uptime."""

    service: str
    outages: Sequence[RecordedOutage] = ()
    """Each source's own record of each outage."""
    all_outages: Sequence[RecordedOutage] = ()
    """The same, with the sources that do not count. They may still know whose requests have failed."""
    inferred_outages: Sequence[RecordedOutage] = ()
    """For a part, what it is taken to have had of the outages that do not name it (:mod:`cfa.uptime.part_outages`)."""
    excuses: Sequence[Excuse] = ()
    """Planned work and exclusions. A scope is empty, unless it is limited to a zone, an address, a check or a part."""
    checked_time: Sequence[Span] = ()
    """The times in which the engine recorded the results of checks."""
    estimated: IntervalShares = NO_SHARES
    """The failed probes of the other times."""
    requests: Mapping[int, SourceCounts] = field(default_factory=dict)
    """The failed requests in the ledger, by source."""
    traffic_time: Sequence[Span] = ()
    """The times in which servers or clients were read."""
    excluded_time: Sequence[Span] = ()
    """The times of the ledger's exclusions."""
    repeated_time: Sequence[Span] = ()
    """The times that passed twice, because the clock was set back."""
    late_time: Sequence[Span] = ()
    """The times whose failed requests were counted only afterwards."""
    read_back_time: Sequence[Span] = ()
    outage_limits: Sequence[Limit] = ()
    """The times that were read afterwards from a log or Prometheus, and what is an outage in them."""
    revised_at: float = NEVER
    """Before this upgrade, neither standing errors beside an outage nor dead parts were charged."""
    lone_client_time: Sequence[Span] = ()
    lone_client_share: float = LONE_CLIENT_SHARE
    """The times in which a lone client failed, and the largest share of these requests that it can have made."""

    @property
    def probed_time(self) -> Sequence[Span]:
        """The times in which checks had results, recorded or not."""
        return _joined(self.checked_time, self.estimated.watched)

    @property
    def watched_time(self) -> Sequence[Span]:
        """The times in which any source had results."""
        return _joined(self.probed_time, self.traffic_time)

    @property
    def wholly_excused_time(self) -> list[Span]:
        """The times in which no failure counts."""
        return union((excuse.start, excuse.end) for excuse in self.excuses if excuse.is_for_everything)

    @property
    def planned_time(self) -> list[Span]:
        """The times of planned work on the whole service."""
        return union((work.start, work.end) for work in self.excuses if work.is_for_everything and not work.note)


def _joined(spans: Sequence[Span], others: Sequence[Span]) -> Sequence[Span]:
    """Return the times that are in either. Most services have only one of the two, and need no merge."""
    return union([*spans, *others]) if spans and others else spans or others
