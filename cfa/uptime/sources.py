"""Compute a service's uptime by each of its sources alone: its checks, its servers and its clients (pure).

The console, ``fivenines status``, the report and the metrics all take these figures from here. They follow the rules of
the service's own uptime, so they can be compared with it and with each other. The calculator has sums by service, so
the work does not grow with the number of tenants or routes.
"""

from math import inf
from typing import NamedTuple

from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.ledger.estimate import CLIENTS, SERVERS
from cfa.uptime.timeline import Timeline, Uptime
from fivenines_core.model.spans import Span, subtract, union
from fivenines_core.wire.traffic import EvidenceSource, TrafficSource

_IN_LEDGER: dict[TrafficSource, tuple[int, ...]] = {"servers": (SERVERS,), "clients": CLIENTS}


class SourceTimeline(NamedTuple):
    """A service's timeline by one source. It does not count for uptime if ``uptime_from`` leaves it out."""

    name: EvidenceSource
    timeline: Timeline
    counts_for_uptime: bool

    def between(self, start: float, end: float) -> Uptime:
        """Return its uptime and downtime in a period. A source has no budget, so any objective does."""
        return self.timeline.uptime(start, end, objective=1.0)


def sources_of(calculator: UptimeCalculator, service: str) -> list[SourceTimeline]:
    """Return the sources that are configured or have counts. A service with only checks has nothing to compare."""
    if not calculator.inventory.has_traffic_alert(service):
        return []
    settings = calculator.inventory.services[service]
    counted = {name: _intervals_with_counts(calculator, service, name) for name in _IN_LEDGER}
    # ``part_labels`` has an entry for each configured source of traffic, even for one without parts.
    of_traffic = [name for name in counted if counted[name] or name in settings.part_labels]
    if not of_traffic:
        return []

    timelines: dict[EvidenceSource, Timeline] = {}
    if settings.checks:
        timelines["checks"] = calculator.source_timeline(service, "checks")
    counted_by_any = union(span for spans in counted.values() for span in spans)
    for name in of_traffic:
        if counted[name]:
            timelines[name] = calculator.source_timeline(service, name, _silent_times(counted[name], counted_by_any))
        else:
            timelines[name] = Timeline(UptimeEvidence(service=service))
    return [SourceTimeline(name, timeline, name in settings.uptime_from) for name, timeline in timelines.items()]


def _intervals_with_counts(calculator: UptimeCalculator, service: str, source: TrafficSource) -> list[Span]:
    by_number = calculator.shares.services.get(service, {})
    return union(span for number in _IN_LEDGER[source] if number in by_number for span in by_number[number].watched)


def _silent_times(counted: list[Span], counted_by_any: list[Span]) -> list[Span]:
    """Return the times in which a service had requests, but one source counted none of them.

    The record says only when servers *or* clients were read. Without this, clients that cannot be read would have 100 %
    for as long as the servers can.
    """
    silent = subtract(counted_by_any, counted)
    _, counted_until = counted[-1]
    is_still_silent = any(start >= counted_until for start, _ in silent)
    return union([*silent, (counted_until, inf)]) if is_still_silent else silent
