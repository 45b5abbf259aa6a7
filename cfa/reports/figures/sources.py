"""Take the uptime by checks, servers and clients from the calculator, for a report's figures and graphs (pure)."""

from collections.abc import Iterator
from math import ceil

from cfa.reports.model.sources import SourceHistory
from cfa.services.history import uptime_by_step
from cfa.services.stops import stopped_times
from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.sources import sources_of
from fivenines_core.model.spans import clip

STEP_SECONDS = (10, 60, 300, 900, 3_600, 14_400, 86_400)
MAX_STEPS = 200
"""A week is drawn by the hour, a month by four hours, and anything longer by the day."""


def source_histories(calculator: UptimeCalculator, service: str, start: int, end: int) -> Iterator[SourceHistory]:
    """Yield each source's figures for a period. Their steps cover the part of it in which the service was watched."""
    sources = sources_of(calculator, service)
    edges = [at for source in sources for span in clip(source.timeline.watched, start, end) for at in span]
    if not edges:
        return
    first = int(min(edges))
    last = ceil(max(edges))
    step = next((seconds for seconds in STEP_SECONDS if last - first <= MAX_STEPS * seconds), STEP_SECONDS[-1])
    starts = range(first - (first - start) % step, last, step)
    for source in sources:
        whole = source.between(start, end)
        stopped = stopped_times(calculator, service, source.name)
        yield SourceHistory(
            service=service,
            source=source.name,
            uptime=whole.uptime,
            downtime_seconds=whole.downtime_seconds,
            counts_for_uptime=source.counts_for_uptime,
            start=starts.start,
            step_seconds=step,
            steps=tuple(each.uptime for each in uptime_by_step(source.timeline, starts, stopped)),
            watched_seconds=whole.watched_seconds,
        )
