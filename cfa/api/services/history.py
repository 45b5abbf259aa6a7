"""A service's graph from the points of all ledgers, and the spans of its incidents (pure)."""

from collections.abc import Iterable, Sequence
from typing import Any

import numpy as np

from cfa.incidents.incident import Episode, Incident
from cfa.statistics.matrix import BUCKETS, quantile
from cfa.statistics.windows import Counts
from fivenines_core.wire.service_points import Point

RANGES = {"1h": (300, 12), "1d": (900, 96), "30d": (21_600, 120), "90d": (86_400, 90)}
"""Seconds of a step, and how many steps."""


def starts_of(name: str, at: float) -> range:
    """Where the steps of a range begin; the last one holds ``at``."""
    step, steps = RANGES[name]
    end = (int(at) // step + 1) * step
    return range(end - steps * step, end, step)


def graph(starts: range, outcomes: Sequence[Point], latencies: Sequence[Point]) -> dict[str, Any]:
    """Of one service. A step without attempts is null."""
    source = min((one.source for one in outcomes), default=None)

    def added(points: Sequence[Point], width: int) -> Counts:
        sums = np.zeros((len(starts), width), np.int64)
        for one in points:
            if one.source == source:
                sums[starts.index(one.start)] += one.counts
        return sums

    counts, histograms = added(outcomes, 2).tolist(), added(latencies, BUCKETS)
    return {
        "source": None if source is None else "counters" if source else "canaries",
        "good": [good if good + bad else None for good, bad in counts],
        "bad": [bad if good + bad else None for good, bad in counts],
        **{f"p{q}_ms": [quantile(one, q / 100) for one in histograms] for q in (50, 99)},
    }


def spans(incidents: Iterable[Incident], since: float) -> list[dict[str, Any]]:
    """When each was open, oldest first; one that was opened again has a span for each time."""
    found: list[dict[str, Any]] = []
    for one in incidents:
        episodes: tuple[Episode | Incident, ...] = (*one.earlier, one)
        found += [
            {"id": one.id, "severity": one.severity, "start": episode.first_failure_at, "end": episode.closed_at}
            for episode in episodes
            if episode.closed_at is None or episode.closed_at >= since
        ]
    return sorted(found, key=lambda span: span["start"])
