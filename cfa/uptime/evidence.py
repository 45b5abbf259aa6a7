"""Hold everything that is known about a service, or about one of its parts, and make its timeline (pure)."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from cfa.config.policy import LONE_CLIENT_SHARE
from cfa.statistics.spans import Span, union
from cfa.uptime.ledger.estimate import CLIENTS, SourceCounts
from cfa.uptime.ledger.interval_shares import IntervalShares, worst_shares
from cfa.uptime.planned import PlannedWork
from cfa.uptime.record import RecordedOutage
from cfa.uptime.scattered import as_first_dated, without_excluded, without_explained, without_lone_client
from cfa.uptime.timeline import Timeline


@dataclass(frozen=True, slots=True, kw_only=True)
class Evidence:
    """The findings of the sources that count for an uptime."""

    service: str
    outages: Sequence[RecordedOutage]
    planned: Sequence[PlannedWork]
    checked_time: Sequence[Span]
    """The times in which the engine recorded the results of checks."""
    estimated: IntervalShares
    """The failed probes of the other times."""
    requests: Mapping[int, SourceCounts]
    """The failed requests in the ledger, by source."""
    traffic_time: Sequence[Span] = ()
    """The times in which servers or clients were read."""
    excluded_time: Sequence[Span] = ()
    """The times of the ledger's exclusions."""
    repeated_time: Sequence[Span] = ()
    """The times that passed twice, because the clock was set back."""
    lone_client_time: Sequence[Span] = ()
    lone_client_share: float = LONE_CLIENT_SHARE
    """The times in which a lone client failed, and the largest share of these requests that it can have made."""

    def timeline(self) -> Timeline:
        """Return the watched time and the downtime."""
        counted = self._counted_shares()
        return Timeline(
            self.service, self.checked_time, self.outages, self.planned, estimated=self.estimated, counted=counted
        )

    def _counted_shares(self) -> IntervalShares:
        """Return the share of failed requests in each of the ledger's intervals, by the worse of servers and clients."""
        watched = self.traffic_time
        if not self.requests:
            return IntervalShares(watched)
        wholly_planned = union((work.start, work.end) for work in self.planned if not work.scope)
        of_each_source = []
        for source, counts in self.requests.items():
            failures = without_excluded(counts.failures, counts.flagged, watched, self.excluded_time, wholly_planned)
            if source in CLIENTS:
                failures = without_lone_client(failures, self.lone_client_time, watched, self.lone_client_share)
            of_each_source.append(failures)
        moved = as_first_dated(self.outages, self.repeated_time)
        return without_explained(IntervalShares(watched, worst_shares(of_each_source)), moved)
