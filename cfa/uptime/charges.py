"""Work out the downtime of a service or part by all its sources, with any choice of its excuses (pure).

:mod:`cfa.uptime.stages` says which choices are needed.
"""

from collections.abc import Sequence
from math import inf
from typing import NamedTuple

from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.excuses import Excuse
from cfa.uptime.ledger.interval_shares import NO_SHARES, IntervalShares
from cfa.uptime.masks import times_masked_for_all
from cfa.uptime.pieces import Piece
from cfa.uptime.requests.downtime import NO_DOWNTIME, Downtime
from cfa.uptime.requests.worst import worst_source
from cfa.uptime.source_requests import Charged
from fivenines_core.model.spans import added_up, union


class Charges(NamedTuple):
    """The downtime that the ledger's counts add to the recorded outages of checks."""

    of_probes: IntervalShares = NO_SHARES
    """The estimate for the times in which no checks were recorded."""
    of_requests: Downtime = NO_DOWNTIME
    by_source: Sequence[Charged] = ()
    """What each source of requests amounts to by itself."""

    def seconds_in(self, start: float, end: float) -> float:
        """Return the downtime of a period."""
        return self.of_probes.seconds_in([(start, end)]) + self.of_requests.between(start, end).total_seconds

    def failed_in(self, start: float, end: float) -> int:
        """Return the failed requests of a period, by the source with the most."""
        counts = [each.requests.counted_in(start, end) for each in self.by_source if each.requests.has_failures]
        return round(max((failed for _, failed in counts), default=0.0))


def charge(evidence: UptimeEvidence, pieces: Sequence[Piece], excuses: Sequence[Excuse]) -> Charges:
    """Return the downtime from the ledger's counts if only these ``excuses`` apply.

    ``pieces`` are the recorded outages of checks. Requests add only the downtime that they have beyond the checks'.
    """
    of_probes = evidence.estimated
    if not (of_probes.failures.size or evidence.requests):
        return Charges()  # most of ten thousand services have only checks

    masks = evidence.masks_of(excuses)
    if of_probes.failures.size:
        of_probes = of_probes.outside(times_masked_for_all(masks))
    by_source = [source.charged(masks) for source in evidence.requests]
    downtimes = [each.downtime for each in by_source]
    if not any(downtimes):
        return Charges(of_probes, NO_DOWNTIME, by_source)
    # A piece counts if it has no excuse, or one that is not applied here.
    recorded = [piece.stretch for piece in pieces if piece.excuse is None or piece.excuse not in excuses]
    of_checks = added_up([*recorded, *of_probes.stretches([(-inf, inf)])])
    # A count that arrived late is spread over several intervals, in which the sources must be compared as a whole.
    late = union(span for source in evidence.requests for span in source.requests.late_time)
    return Charges(of_probes, worst_source(downtimes, of_checks, late), by_source)
