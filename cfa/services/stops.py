"""Tell when a service's requests had stopped, for its graphs, its reports and the status pages (pure)."""

from math import inf

from cfa.uptime.calculator import UptimeCalculator
from fivenines_core.model.spans import Span, union


def stopped_times(calculator: UptimeCalculator, service: str, source: str | None = None) -> list[Span]:
    """Return the times in which requests had stopped at one ``source``, or else at all. The last may have no end."""
    recorded = calculator.record.watched.stops
    stops = [stop for name in calculator.inventory.renames.all_names(service) for stop in recorded.get(name, ())]
    if source is None:
        stops = [stop for stop in stops if not stop.still_counting]
    else:
        stops = [stop for stop in stops if source not in ("checks", *stop.still_counting)]
    return union((stop.since, stop.until or inf) for stop in stops)
