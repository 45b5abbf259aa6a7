"""Find the gaps in a service's requests, and leave out those that an outage or an excuse explains (pure).

A gap that remains may hide downtime, so it can put a verdict in doubt.
"""

from collections.abc import Iterable, Sequence
from math import inf

import numpy as np

from cfa.uptime.book import DOWN_SHARE, UptimeBook
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.gaps import Traffic, find_gaps
from cfa.uptime.ledger.interval_shares import are_inside
from cfa.uptime.masks import times_masked_for_all
from cfa.uptime.requests.runs import DAY_SECONDS, REACH_SECONDS, SURROUNDING_SECONDS
from cfa.uptime.timeline import Timeline, Uptime
from fivenines_core.model.spans import Span, clip, length, subtract, union
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of, whole_intervals
from fivenines_core.wire.part import WholeService
from fivenines_core.wire.traffic import EvidenceSource


def compared_time(period: Span, now: float) -> tuple[int, int]:
    """Return the time around a period whose requests show when the service usually has some.

    It ends before the current day, because otherwise the report of last week would change all the time. Only the first
    hours after the period (``SURROUNDING_SECONDS``) are included even if they are today's.
    """
    start, end = period
    today = now // DAY_SECONDS * DAY_SECONDS
    least_until = min(end + SURROUNDING_SECONDS, now)
    wanted_until = min(end + REACH_SECONDS, today)
    until = max(least_until, wanted_until)
    return interval_of(start - REACH_SECONDS), interval_of(until)


def gaps_of(
    book: UptimeBook, service: str, period: Span, zone: str, sources: Sequence[EvidenceSource] | None = None
) -> list[Span]:
    """Return the gaps of a service's requests at the sources that count, unless an operator has marked them as idle."""
    sources = sources or book.sources_of(service)
    counted = book.counts_of_requests(service, sources)
    with_requests = union(span for counts in counted for span in counts.watched)
    if not with_requests:
        return []
    known = union([*with_requests, *book.evidence(service, sources).read_time])
    since, until = compared_time(period, book.at)
    start = interval_of(max(since, with_requests[0][0]))
    end = interval_of(min(until, known[-1][1]))
    silences = subtract(clip([period], start, end), with_requests)
    if not silences:
        return []

    # Both arrays have an entry for each interval. A silence means something only where the source could be read.
    requests = np.max([counts.activity.between(start, end) for counts in counted], axis=0)
    is_known = are_inside(np.arange(start, end, INTERVAL_SECONDS), union(whole_intervals(*span) for span in known))
    # The silence since the latest request may be an outage that still lasts, and must not make an earlier one seem usual.
    last_with_requests = np.flatnonzero(requests).max(initial=-1)
    is_known[last_with_requests + 1 :] = False
    gaps = find_gaps(Traffic(start, requests, is_known), period, {zone, book.inventory.time_zone, "UTC"})
    idle = ((each.start, each.end) for each in book.recorded_times(WholeService(service), "idle"))
    return _without(gaps, idle)


def unexplained(gaps: Sequence[Span], evidence: UptimeEvidence, down: Iterable[Span]) -> list[Span]:
    """Return the gaps without a subject's planned work, exclusions and outages, and the times that are ``down`` for it."""
    excused = times_masked_for_all(evidence.masks_of(evidence.excuses))
    stretches = [stretch for outage in evidence.outages for stretch in outage.stretches]
    stretches += evidence.estimated.stretches([(-inf, inf)])
    return _without(gaps, [*excused, *(each.span for each in stretches if each.share >= DOWN_SHARE), *down])


def unexplained_in(timeline: Timeline, gaps: Sequence[Span]) -> list[Span]:
    """Return the :func:`unexplained` gaps under fivenines' own figure."""
    if not gaps:
        return []
    of_requests = timeline.stages.everything.of_requests.within(gaps)
    return unexplained(gaps, timeline.evidence, of_requests.take(of_requests.shares == 1).spans())


def could_miss(figures: Uptime, more_seconds: float) -> bool:
    """Return whether so much more downtime would turn a verdict into a miss."""
    down = (figures.downtime_seconds or 0.0) + more_seconds
    return figures.uptime_verdict != "missed" and down > (figures.downtime_allowed_seconds or 0.0)


def decisive_gaps(book: UptimeBook, timeline: Timeline, period: Span, zone: str, lines: Iterable[Uptime]) -> list[Span]:
    """Return a service's gaps if they could change the verdict of any of the ``lines``, such as it and its parts."""
    gaps = unexplained_in(timeline, gaps_of(book, timeline.service, period, zone))
    return gaps if gaps and any(could_miss(line, length(gaps)) for line in lines) else []


def unwatched_seconds(timeline: Timeline, gaps: Sequence[Span]) -> float:
    """Return the time in some gaps that counts as neither up nor down."""
    return length(subtract(gaps, timeline.watched))


def _without(gaps: Sequence[Span], explained: Iterable[Span]) -> list[Span]:
    """Return the gaps without the ``explained`` times.

    Gaps consist of whole intervals, so those times are widened to whole intervals too. Otherwise an outage that is
    known to the second would leave slivers of a gap at its ends.
    """
    return subtract(gaps, union(whole_intervals(start, end) for start, end in explained if start < end))
