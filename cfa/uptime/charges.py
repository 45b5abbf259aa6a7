"""Work out the downtime of a service or part by all its sources, with any choice of its excuses (pure).

:mod:`cfa.uptime.stages` says which choices are needed.
"""

from collections.abc import Iterable, Mapping, Sequence
from functools import lru_cache
from math import inf
from typing import NamedTuple

from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.excuses import Excuse
from cfa.uptime.ledger.interval_shares import NO_SHARES, IntervalShares
from cfa.uptime.masks import times_masked_for_all
from cfa.uptime.pieces import Piece
from cfa.uptime.requests.comparison import LineSources, compare
from cfa.uptime.requests.downtime import NO_DOWNTIME, Downtime
from cfa.uptime.requests.sections import BY_INTERVAL, Sections
from cfa.uptime.requests.worst import worst_source
from cfa.uptime.source_requests import Charged
from fivenines_core.model.spans import Span, Stretch, added_up, union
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


def charge_without_excuses(lines: Iterable[tuple[UptimeEvidence, Sequence[Piece]]]) -> list[Charges]:
    """Return the downtime from the ledger's counts of each line, given its recorded outages of checks.

    Requests add only the downtime that they have beyond the checks'.
    """
    all_charges = []
    with_several_sources = {}
    for number, (evidence, pieces) in enumerate(lines):
        charges = _by_source(evidence, excuses=[])
        if charges.compared:
            checks = _downtime_of_checks(pieces, [], charges.of_probes)
            if checks or len(charges.compared) > 1:
                with_several_sources[number] = _sources_of(evidence, charges, checks)
            else:
                (of_only_source,) = charges.compared.values()
                charges = charges._replace(of_requests=of_only_source)
        all_charges.append(charges)
    comparisons = compare(list(with_several_sources.values()))
    for number, (sections, added) in zip(with_several_sources, comparisons, strict=True):
        all_charges[number] = all_charges[number]._replace(of_requests=added, sections=sections)
    return all_charges


def charge(evidence: UptimeEvidence, pieces: Sequence[Piece], excuses: Sequence[Excuse], sections: Sections) -> Charges:
    """Return the same for one line, if only these ``excuses`` apply.

    The ``sections`` are those that were found without them. An excuse could otherwise split an event in two, and so add
    downtime.
    """
    charges = _by_source(evidence, excuses)
    if not charges.compared:
        return charges
    checks = _downtime_of_checks(pieces, excuses, charges.of_probes)
    return charges._replace(of_requests=worst_source(charges.compared.values(), sections, checks), sections=sections)


def _by_source(evidence: UptimeEvidence, excuses: Sequence[Excuse]) -> Charges:
    """Return the charges as far as they are known before the sources are compared."""
    of_probes = evidence.estimated
    if not (of_probes.failures.size or evidence.requests):
        return Charges()  # most of ten thousand services have only checks

    masks = evidence.masks_of(excuses)
    if of_probes.failures.size:
        of_probes = of_probes.outside(times_masked_for_all(masks))
    by_source = [source.charged(masks) for source in evidence.requests]
    compared: dict[TrafficSource, Downtime] = {}
    for each, own in zip(evidence.requests, by_source, strict=True):
        if each.source in compared:
            # Clients may count their attempts and their whole calls. Those are the same outages, and need no events.
            compared[each.source] = worst_source([compared[each.source], own.downtime], Sections(late=_late(evidence)))
        elif own.downtime:
            compared[each.source] = own.downtime
    return Charges(of_probes, NO_DOWNTIME, by_source, compared)


def _downtime_of_checks(pieces: Sequence[Piece], excuses: Sequence[Excuse], of_probes: IntervalShares) -> Downtime:
    # A piece counts if it has no excuse, or one that is not applied here.
    recorded = [piece.stretch for piece in pieces if piece.excuse is None or piece.excuse not in excuses]
    return _added_up((*recorded, *of_probes.stretches([(-inf, inf)])))


@lru_cache(maxsize=4)  # all tenants have the checks of their service
def _added_up(stretches: tuple[Stretch, ...]) -> Downtime:
    return Downtime.of_stretches(added_up(stretches))


def _sources_of(evidence: UptimeEvidence, charges: Charges, checks: Downtime) -> LineSources:
    undated = [span for source in evidence.requests for span in source.requests.undated_time]
    undated += [each.span for each in evidence.estimated.stretches([(-inf, inf)])]
    dated = [each.without_scattered() for each in charges.by_source]
    return LineSources(checks, list(charges.compared.values()), dated, union(undated), _late(evidence))


def _late(evidence: UptimeEvidence) -> list[Span]:
    return union(span for source in evidence.requests for span in source.requests.late_time)
