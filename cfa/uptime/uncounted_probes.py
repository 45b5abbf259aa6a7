"""Find the intervals in which a service's servers have not counted our probes, so that none come off them (pure).

The ledger cannot tell, because it lacks the routes by which the collector knows (``probes_max`` of a reading).
"""

from dataclasses import dataclass

from fivenines_core.model.inventory import MonitoredService
from fivenines_core.model.spans import Span, insert, subtract
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of
from fivenines_core.wire.series import PartReadings, Reading

COUNTED_SHARE = 0.5
"""Servers may count our probes if they have this share of a single check's, on routes that may be the probed one."""


@dataclass(slots=True)
class CountedInterval:
    """The servers' counts of one interval, from ``since`` on."""

    start: int
    since: int
    probes_max: int = 0
    lacks_probes: bool = False


def follow_count(
    uncounted: list[Span], latest: CountedInterval | None, count: Reading | PartReadings, service: MonitoredService
) -> CountedInterval:
    """Add a server's count to the ``latest`` interval or begin the next, and update the ``uncounted`` times in place."""
    start = interval_of(count.at)
    if latest is None or latest.start < start:
        # A quiet service has intervals without any count. They are filled in, so that its nights add no spans.
        if latest and latest.lacks_probes:
            insert(uncounted, latest.start, start)
        latest = CountedInterval(start, since=count.at - count.covered_seconds)
    latest.probes_max += count.probes_max or 0

    longest_interval = max(service.checks[check].interval_seconds for check in service.probed_parts)
    latest.lacks_probes = latest.probes_max < COUNTED_SHARE * (count.at - latest.since) / longest_interval
    interval = (latest.start, latest.start + INTERVAL_SECONDS)
    if latest.lacks_probes:
        insert(uncounted, *interval)
    elif uncounted and uncounted[-1][1] > latest.start:
        uncounted[-1:] = subtract(uncounted[-1:], [interval])
    return latest
