"""Turn the collectors' stored counts into a service's history graph, and its incidents into time spans (pure)."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import Any

import numpy as np

from cfa.incidents.incident import Incident
from cfa.services.uptime import Timeline, Uptime
from cfa.statistics.matrix import BUCKETS, quantile
from cfa.statistics.windows import Counts
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.latency_limit import latency_bounds
from fivenines_core.wire.service_points import Point

RANGES = {"1h": (300, 12), "1d": (900, 96), "30d": (21_600, 120), "90d": (86_400, 90)}
"""Each range's step in seconds, and its number of steps."""
FINE_STEPS = (10, 30)
"""The steps for the last hour, whose probe counts the alarm engine holds in memory."""
FINE_SECONDS = 3_600
LEDGER_STEPS = (INTERVAL_SECONDS, 900, 3_600, 21_600, 86_400)
MAX_STEPS = 120
MAX_SPAN_SECONDS = MAX_STEPS * LEDGER_STEPS[-1]
CANARIES = 0
"""The index of canary probes in ``SOURCES``."""


def step_starts(name: str, at: float) -> range:
    """Return the start times of a range's steps. The last step contains ``at``."""
    step, steps = RANGES[name]
    end = (int(at) // step + 1) * step
    return range(end - steps * step, end, step)


def steps_between(start: float, end: float, at: float, *, is_probed: bool) -> range:
    """Return the start times of the shortest steps that cover ``start`` to ``end``, as of ``at``."""
    is_in_memory = is_probed and start >= at - FINE_SECONDS
    steps = (*FINE_STEPS, *LEDGER_STEPS) if is_in_memory else LEDGER_STEPS
    step = next((step for step in steps if end - start <= MAX_STEPS * step), steps[-1])
    return range(int(start) // step * step, (int(end) // step + 1) * step, step)


def ledger_starts(starts: range) -> range:
    """Return the steps in which the ledger is read: ``starts``, or the five-minute intervals around shorter steps."""
    if starts.step >= INTERVAL_SECONDS:
        return starts
    first, last = (at // INTERVAL_SECONDS * INTERVAL_SECONDS for at in (starts[0], starts[-1]))
    return range(first, last + INTERVAL_SECONDS, INTERVAL_SECONDS)


def build_graph(
    starts: range, outcomes: Sequence[Point], latencies: Sequence[Point], slow_ms: float | None = None
) -> dict[str, Any]:
    """Return one service's good and bad counts and latency quantiles per step; None for steps without attempts.

    Only one source of counts is used: canary probes if there are any, otherwise request counters.
    """
    source = min((point.source for point in outcomes), default=None)
    counts = _sum_by_step(starts, outcomes, source, 2).tolist()
    return {
        "source": None if source is None else "counters" if source else "canaries",
        "good": [good if good + bad else None for good, bad in counts],
        "bad": [bad if good + bad else None for good, bad in counts],
        **_quantiles(_sum_by_step(starts, latencies, source, BUCKETS), slow_ms),
    }


def build_fine_graph(
    starts: range, counts: Counts, latencies: Sequence[Point], slow_ms: float | None = None
) -> dict[str, Any]:
    """Return a graph whose steps are shorter than the ledger's, from the probe ``counts[step]`` of the last hour.

    Only the ledger has latencies, so a step with successes gets those of the five minutes that it lies in.
    """
    intervals = ledger_starts(starts)
    outcomes = [
        Point("", CANARIES, start, row[:2]) for start, row in zip(starts, counts.tolist(), strict=True) if any(row[:2])
    ]
    coarse = _quantiles(_sum_by_step(intervals, latencies, CANARIES, BUCKETS), slow_ms)
    graph = build_graph(starts, outcomes, ())
    return graph | {
        name: [
            values[(start - intervals.start) // intervals.step] if good else None
            for start, good in zip(starts, graph["good"], strict=True)
        ]
        for name, values in coarse.items()
    }


def uptime_graph(timeline: Timeline | None, starts: range) -> dict[str, Any]:
    """Return the uptime and downtime per step; None for unwatched steps, and for a service without a timeline."""
    if timeline is None:
        return {"uptime": None, "downtime_seconds": None, "uptime_estimated": False}
    first, unwatched = timeline.watched[0][0] if timeline.watched else starts.stop, Uptime()
    steps = [timeline.uptime(at, at + starts.step, 1.0) if at + starts.step > first else unwatched for at in starts]
    return {
        "uptime": [step.uptime for step in steps],
        "downtime_seconds": [step.downtime_seconds for step in steps],
        "uptime_estimated": any(step.uptime_estimated for step in steps),
    }


def _sum_by_step(starts: range, points: Sequence[Point], source: int | None, width: int) -> Counts:
    sums = np.zeros((len(starts), width), np.int64)
    for point in points:
        if point.source == source:
            sums[starts.index(point.start)] += point.counts
    return sums


def _quantiles(histograms: Counts, slow_ms: float | None) -> dict[str, list[float | None]]:
    bounds = latency_bounds(slow_ms)
    return {f"p{q}_ms": [quantile(histogram, q / 100, bounds) for histogram in histograms] for q in (50, 99)}


def sum_by_location(cells: Iterable[Point]) -> list[dict[str, Any]]:
    """Return the good and bad probes of each check from each location, over all steps."""
    sums: dict[tuple[str, str], Counts] = defaultdict(lambda: np.zeros(2, np.int64))
    for point in cells:
        sums[point.location, point.service] += point.counts
    return [
        {"location": location, "check": check, "good": int(good), "bad": int(bad)}
        for (location, check), (good, bad) in sorted(sums.items())
    ]


def incident_spans(incidents: Iterable[Incident], service: str, starts: range) -> list[dict[str, Any]]:
    """Return the outages of a service that overlap the steps, oldest first. A reopened incident has several.

    In a grouped incident each service has its own times. One that was never down for its own ``page_after`` gets the
    severity ``watch``.
    """
    periods: list[dict[str, Any]] = []
    for incident in incidents:
        part = next((part for part in incident.affected if part.service == service), None)
        severity = incident.severity if part is None or part.was_due else "watch"
        recovered_at = part.recovered_at if part else None
        periods += [
            {"id": incident.id, "severity": severity, "start": start, "end": end}
            | ({"recovered_at": recovered_at} if end is None and recovered_at else {})
            for start, end in incident.outages(service)
            if start < starts.stop and (end is None or end >= starts.start)
        ]
    return sorted(periods, key=lambda span: span["start"])
