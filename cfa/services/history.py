"""Turn the collectors' stored counts into a service's history graph, and its incidents into time spans (pure).

A graph is divided into *steps* of equal length; ``starts`` is the range of their start times. The counts come from the
ledger, the collectors' database, which sums them in five-minute intervals. A ``Point`` is one service's counts in one
step from one *source*, such as canary probes or the request counters of servers.
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from copy import replace

import numpy as np

from cfa.incidents.incident import Incident
from cfa.services.window_counts import GOOD_AND_BAD
from cfa.statistics.matrix import quantile
from cfa.statistics.windows import Counts
from cfa.uptime.timeline import Timeline, Uptime
from fivenines_core.model.spans import Span, clip, length, union
from fivenines_core.wire.api_history import Graph, IncidentSpan, LocationCounts
from fivenines_core.wire.counts import BUCKETS
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.latency_limit import latency_bounds
from fivenines_core.wire.service_points import Point

RANGES = {"1h": (300, 12), "1d": (900, 96), "30d": (21_600, 120), "90d": (86_400, 90)}
"""Each range's step in seconds, and its number of steps."""
FINE_STEPS = (10, 30)
"""The step lengths in seconds that are possible for uptime, and for the last hour's probes, which are in memory."""
FINE_SECONDS = 3_600
"""How far back ``FINE_STEPS`` are possible for probes."""
LEDGER_STEPS = (INTERVAL_SECONDS, 900, 3_600, 21_600, 86_400)
"""The step lengths in seconds that are possible with the ledger's counts."""
MAX_STEPS = 120
MAX_UPTIME_STEPS = 480
"""The limit for a graph of only uptime. Steps of ten seconds then reach half an hour to each side of a short outage."""
MAX_SPAN_SECONDS = MAX_STEPS * LEDGER_STEPS[-1]
CANARIES = 0
"""The source number of canary probes. Sources are numbered from the most to the least preferred."""
OUTCOMES = 2
"""The length of a point's counts: good and bad."""


def step_starts(name: str, at: float) -> range:
    """Return the start times of the steps of one of the ``RANGES``. The last step contains ``at``."""
    step_seconds, step_count = RANGES[name]
    end = (int(at) // step_seconds + 1) * step_seconds
    return range(end - step_count * step_seconds, end, step_seconds)


def steps_between(start: float, end: float, at: float, *, is_probed: bool) -> range:
    """Return the start times of the shortest steps of which about ``MAX_STEPS`` cover ``start`` to ``end``.

    ``at`` is the present. Steps under five minutes exist only for a probed service, and only within the last hour.
    """
    is_in_memory = is_probed and start >= at - FINE_SECONDS
    choices = (*FINE_STEPS, *LEDGER_STEPS) if is_in_memory else LEDGER_STEPS
    return _shortest_steps(start, end, choices, MAX_STEPS)


def uptime_steps_between(start: float, end: float) -> range:
    """Return the same for a graph of only uptime, which is known to ten seconds or better for any source and age."""
    return _shortest_steps(start, end, (*FINE_STEPS, *LEDGER_STEPS), MAX_UPTIME_STEPS)


def _shortest_steps(start: float, end: float, choices: Sequence[int], steps_max: int) -> range:
    long_enough = [step for step in choices if end - start <= steps_max * step]
    step = min(long_enough, default=max(choices))
    return _covering(start, end, step)


def ledger_starts(starts: range) -> range:
    """Return the steps in which the ledger is read: ``starts``, or the five-minute intervals around shorter steps."""
    if starts.step >= INTERVAL_SECONDS:
        return starts
    return _covering(min(starts), max(starts), INTERVAL_SECONDS)


def _covering(start: float, end: float, step: int) -> range:
    """Return the start times of the steps from the one that contains ``start`` to the one that contains ``end``."""
    first = int(start) // step * step
    last = int(end) // step * step
    return range(first, last + step, step)


def build_graph(
    starts: range, outcomes: Sequence[Point], latencies: Sequence[Point], slow_ms: float | None = None
) -> Graph:
    """Return one service's good and bad counts and latency quantiles per step; None for steps without attempts.

    Only one source of counts is used: canary probes if there are any, otherwise request counters. ``slow_ms`` is the
    service's limit for a slow response, on which the bounds of its latency buckets depend.
    """
    best_source = min((point.source for point in outcomes), default=None)
    counts = sum_by_step(starts, outcomes, best_source, OUTCOMES).tolist()
    histograms = sum_by_step(starts, latencies, best_source, BUCKETS)
    return Graph(
        source=_source_name(best_source),
        good=[good if good + bad else None for good, bad in counts],
        bad=[bad if good + bad else None for good, bad in counts],
        p50_ms=_quantiles(histograms, 0.5, slow_ms),
        p99_ms=_quantiles(histograms, 0.99, slow_ms),
        latency_max_ms=latency_bounds(slow_ms)[-1],
    )


def build_fine_graph(starts: range, counts: Counts, histograms: Counts, slow_ms: float | None = None) -> Graph:
    """Return a graph whose steps are shorter than the ledger's, from each step's probe counts and latencies."""
    outcomes = []
    for start, good_and_bad in zip(starts, counts[:, GOOD_AND_BAD].tolist(), strict=True):
        if any(good_and_bad):
            outcomes.append(Point(service="", source=CANARIES, start=start, counts=good_and_bad))
    graph = build_graph(starts, outcomes, latencies=(), slow_ms=slow_ms)
    return replace(graph, p50_ms=_quantiles(histograms, 0.5, slow_ms), p99_ms=_quantiles(histograms, 0.99, slow_ms))


def uptime_by_step(timeline: Timeline, starts: range, stopped: Sequence[Span] = ()) -> list[Uptime]:
    """Return the figures of each step. They are empty for a step of which nothing is known.

    ``stopped`` has the times in which the service's requests had stopped. A step without downtime also counts as
    unknown if at least half of it lies in those times, or if its counts have not arrived yet.
    """
    watched_from = min((start for start, _ in timeline.watched), default=starts.stop)
    watched_until = max((end for _, end in timeline.watched), default=starts.stop)
    awaits_counts_from = timeline.awaits_counts_from()
    steps = []
    for start in starts:
        end = start + starts.step
        # A graph shows no budget, so any objective does.
        step = timeline.uptime(start, end, objective=1.0) if end > watched_from else Uptime()
        # Request counts arrive later than the results of checks. A step that still lacks them must not look healthy.
        if step.uptime and start < awaits_counts_from < end:
            counted = timeline.uptime(start, awaits_counts_from, objective=1.0)
            if counted.uptime is not None:
                step = replace(step, uptime=min(step.uptime, counted.uptime))
        measured_until = min(end, watched_until)
        measured_seconds = measured_until - start
        has_stopped = measured_seconds > 0 and length(clip(stopped, start, measured_until)) >= measured_seconds / 2
        is_unknown = (start >= awaits_counts_from or has_stopped) and not step.downtime_seconds
        steps.append(Uptime() if is_unknown else step)
    return steps


def with_uptime(graph: Graph, timeline: Timeline, starts: range, stopped: Sequence[Span] = ()) -> Graph:
    """Add the uptime and downtime per step; None for unwatched steps."""
    steps = uptime_by_step(timeline, starts, stopped)
    if starts.step < INTERVAL_SECONDS and (averaged := averaged_times(timeline, starts.start, starts.stop)):
        graph = replace(graph, averaged=averaged)
    return replace(
        graph,
        uptime=[step.uptime for step in steps],
        # Failed requests outside outages are spread over their five minutes, even over a short step that was down
        # throughout. The cap keeps that step's downtime from exceeding its length.
        downtime_seconds=[step.downtime_seconds and min(step.downtime_seconds, step.watched_seconds) for step in steps],
        uptime_estimated=any(step.uptime_estimated for step in steps),
    )


def averaged_times(timeline: Timeline, start: float, end: float) -> list[Span]:
    """Return the times in a period whose failures are spread evenly, because nobody knows when exactly they happened."""
    charges = timeline.stages.unexcused
    times = [stretch.span for stretch in charges.of_probes.stretches([(start, end)])]
    for source in charges.by_source:
        times += source.requests.between(start, end).undated_time
    return clip(union(times), start, end)


def _source_name(source: int | None) -> str | None:
    if source is None:
        return None
    return "canaries" if source == CANARIES else "counters"


def sum_by_step(starts: range, points: Sequence[Point], source: int | None, width: int) -> Counts:
    """Return the sums of one source's points: a row of ``width`` counts for each step."""
    sums = np.zeros((len(starts), width), np.int64)
    for point in points:
        if point.source == source:
            sums[starts.index(point.start)] += point.counts
    return sums


def _quantiles(histograms: Counts, fraction: float, slow_ms: float | None) -> list[float | None]:
    bounds = latency_bounds(slow_ms)
    return [quantile(histogram, fraction, bounds) for histogram in histograms]


def sum_by_location(cells: Iterable[Point]) -> list[LocationCounts]:
    """Return the good and bad probes of each check from each location, over all steps.

    In these points, the field ``service`` holds the name of the check.
    """
    sums: dict[tuple[str, str], Counts] = defaultdict(lambda: np.zeros(OUTCOMES, np.int64))
    for point in cells:
        sums[point.location, point.service] += point.counts
    return [
        LocationCounts(location=location, check=check, good=int(good), bad=int(bad))
        for (location, check), (good, bad) in sorted(sums.items())
    ]


def incident_spans(incidents: Iterable[Incident], service: str, starts: range) -> list[IncidentSpan]:
    """Return the outages of a service that overlap the steps, oldest first. A reopened incident has several.

    An incident that groups several services has an entry for each, with that service's own times. If the service was
    never down for long enough to page (``was_due`` is false), its outages get the lowest severity, ``watch``.
    """
    spans = []
    for incident in incidents:
        if incident.is_about_standing_errors or incident.is_about_burn_rate:
            continue
        affected = next((affected for affected in incident.affected if affected.service == service), None)
        severity = incident.severity if affected is None or affected.was_due else "watch"
        for start, end in incident.outages(service):
            overlaps = start < starts.stop and (end is None or end >= starts.start)
            if not overlaps:
                continue
            span = IncidentSpan(id=incident.id, severity=severity, start=start, end=end)
            # An outage without an end may be over already: the incident stays open until the recovery has lasted.
            if end is None and affected and affected.recovered_at:
                span = replace(span, recovered_at=affected.recovered_at)
            spans.append(span)
    return sorted(spans, key=lambda span: span.start)
