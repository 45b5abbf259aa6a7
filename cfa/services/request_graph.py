"""Graph the real requests that a service's servers or clients have counted (pure)."""

from collections.abc import Sequence

from msgspec.structs import replace

from cfa.services.history import build_graph, sum_by_step
from cfa.uptime.ledger.estimate import TRAFFIC_SOURCES
from fivenines_core.model.spans import Span
from fivenines_core.wire.api_history import Graph
from fivenines_core.wire.service_points import Point

YOUNG_STEP_SECONDS = 30
"""Counts arrive seconds late, so the rate of a step that is younger would look like a drop in traffic."""


def request_graph(
    source: str,
    starts: range,
    outcomes: Sequence[Point],
    latencies: Sequence[Point],
    counted: Span,
    *,
    slow_ms: float | None = None,
) -> Graph:
    """Return one source's counts, rate and latency. ``counted`` runs from the start of counting to the present."""
    own = [point for point in outcomes if TRAFFIC_SOURCES.get(point.source) == source]
    graph = build_graph(starts, own, latencies, slow_ms=slow_ms)
    rates = [
        _rate(good or 0, bad or 0, (start, start + starts.step), counted)
        for start, good, bad in zip(starts, graph.good, graph.bad, strict=True)
    ]
    since, until = counted
    return replace(graph, source=source, requests_per_second=rates, counted_since=since, counted_until=until)


def with_refusals(graph: Graph, starts: range, left_out: Sequence[Point], among_good: Sequence[int]) -> Graph:
    """Add to a source's graph the requests that its counts leave out, and the refusals ``among_good`` ones."""
    own = [point for point in left_out if TRAFFIC_SOURCES.get(point.source) == graph.source]
    best_source = min((point.source for point in own), default=None)  # a client may count both attempts and calls
    refused = (sum_by_step(starts, own, best_source, width=1).ravel() + among_good).tolist()
    counted = (graph.counted_since or starts.start, graph.counted_until or starts.stop)
    rates = [
        _rate(count, 0, (start, start + starts.step), counted) for start, count in zip(starts, refused, strict=True)
    ]
    return replace(graph, refused=[count or None for count in refused], refused_per_second=rates)


def _rate(good: int, bad: int, step: Span, counted: Span) -> float | None:
    """Return the requests per second. The first and the running step are shorter than the others."""
    start, end = step
    since, now = counted
    if start < since < end:
        start = since
    seconds = max(1.0, min(end, now) - start)
    # Failures are shown at once.
    if not bad and (not good or seconds < YOUNG_STEP_SECONDS):
        return None
    return (good + bad) / seconds
