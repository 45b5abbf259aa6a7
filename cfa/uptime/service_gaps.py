"""Find the gaps in a service's requests, and leave out those that an outage or an excuse explains (pure).

A gap that remains may hide downtime, so it can put a verdict in doubt.
"""

from collections.abc import Iterable, Sequence
from math import inf

import numpy as np

from cfa.uptime.calculator import DOWN_SHARE, UptimeCalculator
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.gap_edges import Gaps, with_edges
from cfa.uptime.gaps import Traffic, find_gaps
from cfa.uptime.ledger.interval_shares import are_inside
from cfa.uptime.masks import times_masked_for_all
from cfa.uptime.requests.runs import REACH_SECONDS, SURROUNDING_SECONDS
from cfa.uptime.timeline import Timeline, Uptime
from cfa.uptime.usual_pauses import is_short, is_usual_pause, pauses_among
from fivenines_core.model.spans import Span, clip, subtract, union
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of, whole_intervals
from fivenines_core.wire.part import Part, WholeService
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
    calculator: UptimeCalculator, service: str, period: Span, zone: str, sources: Sequence[EvidenceSource] | None = None
) -> Gaps:
    """Return the gaps of a service's requests at the sources that count, unless an operator has recorded their time."""
    sources = sources or calculator.sources_of(service)
    counted = calculator.counts_of_requests(service, sources)
    with_requests = union(span for counts in counted for span in counts.watched)
    if not with_requests:
        return Gaps()
    evidence = calculator.evidence(service, sources)
    known = union([*with_requests, *evidence.read_time])
    since, until = compared_time(period, calculator.at)
    start = interval_of(max(since, with_requests[0][0]))
    end = interval_of(min(until, known[-1][1]))
    if not subtract(clip([period], start, end), with_requests):
        return Gaps()

    # Both arrays have an entry for each interval. A silence means something only where the source could be read.
    requests = np.max([counts.activity.between(start, end) for counts in counted], axis=0)
    is_known = are_inside(np.arange(start, end, INTERVAL_SECONDS), union(whole_intervals(*span) for span in known))
    # The silence since the latest request may be an outage that still lasts, and must not make an earlier one seem usual.
    last_with_requests = np.flatnonzero(requests).max(initial=-1)
    is_known[last_with_requests + 1 :] = False
    traffic = Traffic(start, requests, is_known)
    recorded = [*idle_times(calculator, service), *evidence.recorded_downtime]
    gaps = find_gaps(traffic, period, {zone, calculator.inventory.time_zone, "UTC"}, recorded)

    if any(map(is_short, gaps)):
        ordinary = unexplained_in(Timeline(evidence), clip(known, start, end))
        pauses = pauses_among(subtract([(start, end)], with_requests), ordinary)
        gaps = [gap for gap in gaps if not is_usual_pause(gap, pauses, zone)]

    with_lines = _times_with_lines(calculator, service, sources)
    left_out = union(span for counts in counted for span in counts.only_left_out)
    dated = Gaps.united(with_edges(gap, traffic, with_lines, left_out) for gap in gaps)
    return dated.within(subtract([period], union(recorded)))


def idle_times(calculator: UptimeCalculator, service: str) -> list[Span]:
    """Return the times that operators have marked as idle, or have vouched for. Neither is a gap."""
    idle = ((each.start, each.end) for each in calculator.recorded_times(WholeService(service), "idle"))
    return union([*idle, *calculator.vouched_times(service)])


def with_tenants_gaps(of_service: Gaps, own: Gaps, calculator: UptimeCalculator, tenant: Part) -> Gaps:
    """Add a tenant's ``own`` gaps to its service's, except where they are the same or are marked as idle."""
    idle = [(each.start, each.end) for each in calculator.recorded_times(tenant, "idle")]
    explained = union([*of_service.longest, *idle_times(calculator, tenant.service), *idle])
    return Gaps.united([of_service, own.within(subtract(own.longest, explained))])


def _times_with_lines(calculator: UptimeCalculator, service: str, sources: Sequence[EvidenceSource]) -> list[Span]:
    """Return when a service's log has lines, or nothing if the record mixes those times with another source's."""
    settings = calculator.inventory.services.get(service)
    if settings is None or not settings.logged_sources.intersection(sources).issuperset(settings.part_labels):
        return []
    names = calculator.inventory.renames.all_names(service)
    return union(span for name in names for span in calculator.record.watched.traffic.get(name, ()))


def unexplained_gaps(calculator: UptimeCalculator, timeline: Timeline, period: Span, zone: str) -> Gaps:
    """Return the gaps that remain for a service or part under fivenines' own figure. What is unknown is no gap."""
    gaps = gaps_of(calculator, timeline.service, period, zone)
    unknown = timeline.evidence.unknown_in([period]).spans
    return gaps.within(subtract(unexplained_in(timeline, gaps.longest), unknown))


def unexplained(gaps: Sequence[Span], evidence: UptimeEvidence, down: Iterable[Span]) -> list[Span]:
    """Return the gaps without a line's planned work, exclusions and outages, and the times that are ``down`` for it."""
    excused = times_masked_for_all(evidence.masks_of(evidence.excuses))
    stretches = [stretch for outage in evidence.outages for stretch in outage.stretches]
    stretches += evidence.estimated.stretches([(-inf, inf)])
    return subtract(gaps, union([*excused, *(each.span for each in stretches if each.share >= DOWN_SHARE), *down]))


def unexplained_in(timeline: Timeline, gaps: Sequence[Span]) -> list[Span]:
    """Return the :func:`unexplained` gaps under fivenines' own figure."""
    if not gaps:
        return []
    of_requests = timeline.stages.everything.of_requests.within(gaps)
    return unexplained(gaps, timeline.evidence, of_requests.take(of_requests.shares == 1).spans())


def could_miss(figures: Uptime, more_seconds: float) -> bool:
    """Return whether so much more downtime would be a miss, together with the unknown time."""
    down = (figures.most_downtime_seconds or 0.0) + more_seconds
    return figures.uptime_verdict != "missed" and down > (figures.downtime_allowed_seconds or 0.0)
