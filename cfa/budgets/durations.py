"""Hold the successful and the slow responses of each service with a latency objective, by interval (pure).

They come from the ledger's histograms. A *line* is what one source has counted of a service. Its *counts* are an array
with the rows ``TIMED``, ``SUCCESSES`` and ``SLOW``, and a column for each five-minute interval.
"""

from collections import defaultdict
from collections.abc import Sequence
from enum import Enum

import numpy as np
from numpy.typing import NDArray

from cfa.incidents.silence import lies_inside
from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.masks import Mask
from fivenines_core.model.inventory import MonitoredService
from fivenines_core.model.resources import service_of_key
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.categories import Level, Source
from fivenines_core.wire.counts import BUCKETS
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.latency_limit import buckets_within
from fivenines_core.wire.totals import TotalKey, Totals
from fivenines_core.wire.traffic import OTHER

TIMED = 0
"""All successes that have a duration. The next two rows leave out those during planned work and exclusions."""
SUCCESSES = 1
SLOW = 2
_DAY_SHAPE = (3, DAY_SECONDS // INTERVAL_SECONDS)
_EMPTY_DAY = np.zeros(_DAY_SHAPE, np.uint32)


class DurationLine(Enum):
    """The source and level of some responses. The servers' parts that may include our probes are kept apart."""

    PROBES = (Source.CANARY, Level.ATTEMPT)
    SERVERS = (Source.SERVER, Level.ATTEMPT)
    SERVERS_WITH_PROBES = "the servers' probed parts"
    CLIENTS_ATTEMPTS = (Source.CUSTOMER, Level.ATTEMPT)
    CLIENTS_CALLS = (Source.CUSTOMER, Level.CALL)


class Durations:
    """The counts that have been read. They are kept by UTC day, so that a new interval copies no old ones."""

    def __init__(self) -> None:
        self._days: defaultdict[tuple[str, DurationLine], dict[int, NDArray[np.uint32]]] = defaultdict(dict)

    def put(self, totals: Totals, calculator: UptimeCalculator, start: int, end: int) -> None:
        """Replace the counts of some intervals of one day. ``totals`` are of the kind ``latency`` or ``locations``."""
        day, first_second = divmod(start, DAY_SECONDS)
        columns = slice(first_second // INTERVAL_SECONDS, (first_second + end - start) // INTERVAL_SECONDS)
        for line, counts in _sums_by_line(totals, calculator, start, end).items():
            days = self._days[line]
            if day not in days:
                days[day] = _EMPTY_DAY.copy()
            days[day][:, columns] = counts

    def forget_before(self, at: float) -> None:
        """Drop the days that have ended by this time."""
        for line, days in self._days.items():
            self._days[line] = {day: counts for day, counts in days.items() if day >= at // DAY_SECONDS}

    def counts(self, service: str, line: DurationLine, start: int, end: int) -> Ints | None:
        """Return a line's counts of whole intervals, or None if it has no duration in them."""
        days = self._days.get((service, line))
        if not days:
            return None
        first_day, first_second = divmod(start, DAY_SECONDS)
        of_days = [days.get(day, _EMPTY_DAY) for day in range(first_day, end // DAY_SECONDS + 1)]
        columns = slice(first_second // INTERVAL_SECONDS, (first_second + end - start) // INTERVAL_SECONDS)
        counts: Ints = np.concatenate(of_days, axis=1, dtype=np.int64)[:, columns]
        return counts if counts[TIMED].any() else None


def _sums_by_line(
    totals: Totals, calculator: UptimeCalculator, start: int, end: int
) -> dict[tuple[str, DurationLine], Ints]:
    inventory = calculator.inventory
    sums: defaultdict[tuple[str, DurationLine], Ints] = defaultdict(
        lambda: np.zeros((3, (end - start) // INTERVAL_SECONDS), np.int64)
    )
    for key, rows in zip(totals.keys, totals.rows_by_key(), strict=False):  # without keys, it gives one empty list
        service = inventory.services.get(inventory.renames.name(service_of_key(key) or ""))
        if service is None or service.latency is None or (line := _line_of(key, service)) is None:
            continue
        histograms = totals.counts[-BUCKETS:, rows]
        starts = totals.start[rows]
        timed = histograms.sum(axis=0)
        slow = histograms[buckets_within(service.latency.limit_ms) :].sum(axis=0)
        is_counted = ~_are_excused(key, starts, calculator.masks_of(service.name))
        columns = (starts - start) // INTERVAL_SECONDS
        sums[service.name, line][:, columns] += (timed, timed * is_counted, slow * is_counted)
    return sums


def _line_of(key: TotalKey, service: MonitoredService) -> DurationLine | None:
    """Return None for a host that was unfit to measure, and for the retries that confirm a failure."""
    if key.untrusted or (key.source, key.level) not in DurationLine:
        return None
    line = DurationLine((key.source, key.level))
    if line is not DurationLine.SERVERS or not service.probed_parts:
        return line
    # Servers that count by tenant may have put our probes under any name.
    is_probed_part = key.part is not None and key.part.name in (OTHER, *service.probed_parts.values())
    return DurationLine.SERVERS_WITH_PROBES if is_probed_part or service.may_count_probes_as_a_tenant else line


def _are_excused(key: TotalKey, starts: Ints, masks: Sequence[Mask]) -> NDArray[np.bool_]:
    """Return for each of a key's intervals whether planned work or an exclusion touches it."""
    are_excused = np.full(len(starts), key.excluded)
    scope = {"table": key.resource or "", "vantage": key.source.value, "operation": key.operation.value}
    if key.zone:
        scope["zone"] = key.zone
    for mask in masks:
        is_for_its_part = mask.part is None or (key.part is not None and key.part.name == mask.part)
        if is_for_its_part and lies_inside(scope, mask.scope):
            are_excused |= (mask.start < starts + INTERVAL_SECONDS) & (starts < mask.end)
    return are_excused
