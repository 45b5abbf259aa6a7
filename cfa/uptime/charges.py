"""Work out the downtime of a service or part by all its sources, with any choice of its excuses (pure).

:mod:`cfa.uptime.stages` says which choices are needed.
"""

from collections.abc import Mapping, Sequence
from functools import lru_cache
from math import inf
from typing import NamedTuple

from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.excuses import Excuse
from cfa.uptime.ledger.interval_shares import NO_SHARES, IntervalShares
from cfa.uptime.masks import times_masked_for_all
from cfa.uptime.pieces import Piece
from cfa.uptime.requests.downtime import NO_DOWNTIME, Array, Downtime
from cfa.uptime.requests.sections import BY_INTERVAL, Sections, event_edges_of
from cfa.uptime.requests.worst import worst_source
from cfa.uptime.source_requests import Charged
from fivenines_core.model.spans import Stretch, added_up, union
from fivenines_core.wire.traffic import TrafficSource


class Charges(NamedTuple):
    """The downtime that the ledger's counts add to the recorded outages of checks."""

    of_probes: IntervalShares = NO_SHARES
    """The estimate for the times in which no checks were recorded."""
    of_requests: Downtime = NO_DOWNTIME
    by_source: Sequence[Charged] = ()
    """What each source of requests amounts to by itself."""
    compared: Mapping[TrafficSource, Downtime] = {}
    """The downtime of the servers, and that of the clients, if they have any."""
    sections: Sections = BY_INTERVAL
    """The times in which those were compared with each other, and with the checks."""

    def seconds_in(self, start: float, end: float) -> float:
        """Return the downtime of a period."""
        return self.of_probes.seconds_in([(start, end)]) + self.of_requests.between(start, end).total_seconds

    def failed_in(self, start: float, end: float) -> int:
        """Return the failed requests of a period, by the source with the most."""
        counts = [each.requests.counted_in(start, end) for each in self.by_source if each.requests.has_failures]
        return round(max((failed for _, failed in counts), default=0.0))


def charge(
    evidence: UptimeEvidence, pieces: Sequence[Piece], excuses: Sequence[Excuse], sections: Sections | None = None
) -> Charges:
    """Return the downtime from the ledger's counts if only these ``excuses`` apply.

    ``pieces`` are the recorded outages of checks. Requests add only the downtime that they have beyond the checks'.

    With excuses, pass the ``sections`` that were found without them. An excuse could otherwise split an event in two,
    and so add downtime.
    """
    of_probes = evidence.estimated
    if not (of_probes.failures.size or evidence.requests):
        return Charges()  # most of ten thousand services have only checks

    masks = evidence.masks_of(excuses)
    if of_probes.failures.size:
        of_probes = of_probes.outside(times_masked_for_all(masks))
    by_source = [source.charged(masks) for source in evidence.requests]
    failing = [
        (each.source, own.downtime) for each, own in zip(evidence.requests, by_source, strict=True) if own.downtime
    ]
    if not failing:
        return Charges(of_probes, NO_DOWNTIME, by_source)
    late = union(span for source in evidence.requests for span in source.requests.late_time)
    # Clients may count their attempts and their whole calls. Those are the same outages, so they need no events.
    compared: dict[TrafficSource, Downtime] = {}
    for source, downtime in failing:
        compared[source] = worst_source([compared.get(source, NO_DOWNTIME), downtime], Sections(late=late))

    # A piece counts if it has no excuse, or one that is not applied here.
    recorded = [piece.stretch for piece in pieces if piece.excuse is None or piece.excuse not in excuses]
    checks = _downtime_of_checks((*recorded, *of_probes.stretches([(-inf, inf)])))
    if sections is None:
        has_several_sources = bool(checks) or len(compared) > 1
        sections = Sections(_event_edges(evidence, checks, by_source), late) if has_several_sources else BY_INTERVAL
    return Charges(of_probes, worst_source(compared.values(), sections, checks), by_source, compared, sections)


@lru_cache(maxsize=4)  # all tenants have the checks of their service
def _downtime_of_checks(stretches: tuple[Stretch, ...]) -> Downtime:
    return Downtime.of_stretches(added_up(stretches))


def _event_edges(evidence: UptimeEvidence, checks: Downtime, by_source: Sequence[Charged]) -> Array:
    undated = [span for source in evidence.requests for span in source.requests.undated_time]
    undated += [each.span for each in evidence.estimated.stretches([(-inf, inf)])]
    return event_edges_of([checks, *(each.without_scattered() for each in by_source)], union(undated))
