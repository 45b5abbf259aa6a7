"""Turn the collectors' stored counts into a service's history graph, and its incidents into time spans (pure)."""

from collections.abc import Iterable, Sequence
from typing import Any

import numpy as np

from cfa.incidents.incident import Episode, Incident
from cfa.statistics.matrix import BUCKETS, quantile
from cfa.statistics.windows import Counts
from fivenines_core.wire.service_points import Point

RANGES = {"1h": (300, 12), "1d": (900, 96), "30d": (21_600, 120), "90d": (86_400, 90)}
"""Each range's step in seconds, and its number of steps."""


def step_starts(name: str, at: float) -> range:
    """Return the start times of a range's steps. The last step contains ``at``."""
    step, steps = RANGES[name]
    end = (int(at) // step + 1) * step
    return range(end - steps * step, end, step)


def build_graph(starts: range, outcomes: Sequence[Point], latencies: Sequence[Point]) -> dict[str, Any]:
    """Return one service's good and bad counts and latency quantiles per step; None for steps without attempts.

    Only one source of counts is used: canary probes if there are any, otherwise request counters.
    """
    source = min((point.source for point in outcomes), default=None)

    def sum_by_step(points: Sequence[Point], width: int) -> Counts:
        sums = np.zeros((len(starts), width), np.int64)
        for point in points:
            if point.source == source:
                sums[starts.index(point.start)] += point.counts
        return sums

    counts, histograms = sum_by_step(outcomes, 2).tolist(), sum_by_step(latencies, BUCKETS)
    return {
        "source": None if source is None else "counters" if source else "canaries",
        "good": [good if good + bad else None for good, bad in counts],
        "bad": [bad if good + bad else None for good, bad in counts],
        **{f"p{q}_ms": [quantile(histogram, q / 100) for histogram in histograms] for q in (50, 99)},
    }


def incident_spans(incidents: Iterable[Incident], service: str, since: float) -> list[dict[str, Any]]:
    """Return the time spans of a service's incidents, oldest first. A reopened incident has several.

    In a grouped incident each service has its own times. One that was never down for its own ``page_after`` gets the
    severity ``watch``.
    """
    periods: list[dict[str, Any]] = []
    for incident in incidents:
        part = next((part for part in incident.affected if part.service == service), None)
        episodes: tuple[Episode | Incident, ...] = (*incident.earlier, incident)
        spans = [(episode.first_failure_at, episode.closed_at) for episode in episodes]
        if part is not None and part.since is not None:
            spans[-1] = (part.since, part.until)
        severity = incident.severity if part is None or part.was_due else "watch"
        periods += [
            {"id": incident.id, "severity": severity, "start": start, "end": end}
            for start, end in spans
            if end is None or end >= since
        ]
    return sorted(periods, key=lambda span: span["start"])
