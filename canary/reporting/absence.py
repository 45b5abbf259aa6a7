"""Count the probes that a canary host missed while it was down, so that the gap does not look healthy (pure).

The schedule depends only on the configuration and the time, so a restarted host can compute what it missed. The missed
probes are reported as unobserved.
"""

import math
from collections.abc import Iterator

from canary.config import CanaryConfig
from canary.reporting.counts import as_unobserved
from canary.schedule.plan import Cell, Host, groups, phases_of
from fivenines_core.wire.categories import Connection, OperationClass
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.series import Unobserved

CANARY_DOWN = "canary_down"
MAX_REPORTED_SECONDS = 6 * 86400.0
"""The longest downtime that is reported, since the collector accepts nothing older than a week."""


def missed_probes(
    config: CanaryConfig, host: Host, host_count: int, *, since: float, until: float
) -> tuple[Unobserved, ...]:
    """Return the probes planned for ``host`` in ``[since, until)`` (UTC), counted by cell and five-minute interval."""
    since = max(since, until - MAX_REPORTED_SECONDS)
    counts: dict[tuple[str, Connection, OperationClass, int, str], int] = {}
    for cell, phase, cadence in _cells(config, host, host_count):
        # The probes are numbered, so the count for an interval is the difference of the numbers at its two ends.
        number_at_start = _next_probe_number(since, phase, cadence)
        number_at_until = _next_probe_number(until, phase, cadence)
        start = since
        while number_at_start < number_at_until:
            end = min(until, (start // INTERVAL_SECONDS + 1) * INTERVAL_SECONDS)
            number_at_end = _next_probe_number(end, phase, cadence)
            missed = number_at_end - number_at_start
            if missed > 0:
                counts[cell.check, cell.connection, cell.operation, int(start), CANARY_DOWN] = missed
            number_at_start, start = number_at_end, end
    return as_unobserved(counts)


def _next_probe_number(at: float, phase: float, cadence: float) -> int:
    """Return the number of the first probe from UTC time ``at`` on. Probe n is planned for (n + phase) × cadence."""
    return math.ceil(at / cadence - phase)


def _cells(config: CanaryConfig, host: Host, host_count: int) -> Iterator[tuple[Cell, float, float]]:
    """Yield each cell with its offset, as a fraction of the cadence, and its cadence (the seconds between probes)."""
    for group in groups(config):
        for cell, phase in zip(group.cells, phases_of(group, host, host_count), strict=True):
            yield cell, phase, group.cadence_seconds
