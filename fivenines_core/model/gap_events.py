"""Join the gaps that several services had at the same time, as when their proxy was dead (pure)."""

from collections.abc import Iterable, Mapping
from statistics import median_high, median_low
from typing import NamedTuple

from fivenines_core.model.spans import Span
from fivenines_core.wire.part import parse_part

EDGE_SECONDS = 600
"""The gaps of one event may begin, and may end, this far apart. Each edge is known only to five minutes."""


class GapEvent(NamedTuple):
    """One row of a list of gaps. ``gaps`` has the gap of each service, or of each tenant that has one of its own."""

    gaps: dict[str, Span]

    @property
    def services(self) -> list[str]:
        """The names of its services, in order."""
        return sorted(self.gaps)

    @property
    def is_of_tenants(self) -> bool:
        """True if it has only the gaps of single tenants."""
        return all(map(parse_part, self.gaps))

    @property
    def span(self) -> Span:
        """Its time: the middle one of the starts, and of the ends. So one quiet service does not stretch it."""
        starts, ends = zip(*self.gaps.values(), strict=True)
        return median_low(starts), median_high(ends)

    @property
    def own_times(self) -> dict[str, Span]:
        """The gaps that differ from its :attr:`span`."""
        return {service: self.gaps[service] for service in self.services if self.gaps[service] != self.span}


def gap_events(by_service: Mapping[str, Iterable[Span]]) -> list[GapEvent]:
    """Return the events in order of time. A gap joins one only if both its edges agree with all the others there."""
    events: list[GapEvent] = []
    recent: list[GapEvent] = []
    for gap, service in sorted((gap, service) for service, gaps in by_service.items() for gap in gaps):
        recent = [event for event in recent if all(_are_close(gap[0], start) for start, _ in event.gaps.values())]
        for event in recent:
            if service not in event.gaps and all(_are_close(gap[1], end) for _, end in event.gaps.values()):
                event.gaps[service] = gap
                break
        else:
            events.append(GapEvent({service: gap}))
            recent.append(events[-1])
    return sorted(events, key=lambda event: event.span)


def _are_close(one: float, other: float) -> bool:
    return abs(one - other) <= EDGE_SECONDS
