"""Turn servers' cumulative counters into increases between scrapes, and count failed scrapes (pure).

For example, a counter that reads 100 and then 130 has an increase of 30.

In the bundled store (the demo database), a router forwards each request to storage nodes, and both count it. Their
counts must never be added together, so a series has either an ``address`` or a ``node``, but not both.
"""

from collections.abc import Mapping
from dataclasses import replace
from functools import lru_cache
from itertools import repeat
from math import inf, isfinite
from operator import lt

from collector.config.scrape import ScrapeTarget
from collector.ingest.growth import growth, is_dip
from collector.ingest.shape import COUNT_MAX, TEXT_LENGTH_MAX
from collector.scrape.exposition import NODE_FAMILY, ROUTER_FAMILY, ScrapedPage, labels_of
from collector.scrape.metrics_page import SAMPLES_PER_PART
from collector.scrape.phases import GROUP_SIZE
from fivenines_core.wire.categories import Connection, OperationClass, Outcome, Source
from fivenines_core.wire.interval import interval_of
from fivenines_core.wire.series import Reading, Series, Unobserved
from fivenines_core.wire.traffic import HIGHEST_PARTS_MAX

GONE_SAMPLES_MAX = SAMPLES_PER_PART * HIGHEST_PARTS_MAX
"""A baseline remembers this many counters that are no longer shown, which is as many as the largest page has."""

_OPERATIONS = frozenset(OperationClass)
_OUTCOMES = frozenset(Outcome)


def increases(before: ScrapedPage | None, now: ScrapedPage) -> dict[str, int]:
    """Return each counter's increase from the baseline ``before``, which :func:`next_baseline` made, to a new page.

    The first page has no increases. It is only a baseline, since the requests before it were not observed. A counter
    that was reset, or was not on the previous page, began at zero, so its value is its increase. After a restart that
    holds for all counters. Requests between the last scrape and the restart are lost, but nothing is counted twice.

    A *dip* is a fall too small for a reset, and the baseline keeps the value from before it for one page. So 100, 98,
    103 gives an increase of 3. If the counter stays low, it counts from the dip, so 100, 98, 99 gives 1.
    """
    if before is None:
        return {}
    previous = {} if has_restarted(before, now) else before.counters
    increased = {}
    for name, value in now.counters.items():
        previous_value = previous.get(name, 0.0)
        if value == previous_value:
            continue
        # The usual case needs none of the checks below.
        if previous_value >= 0 and 1 <= value - previous_value < COUNT_MAX:
            increased[name] = int(value) - int(previous_value)
            continue
        if value < previous_value:  # if it dipped on the last page, count from that lower value
            previous_value = before.dipped.get(name, previous_value)
        if isfinite(value - previous_value) and (increase := growth(previous_value, value)) > 0:
            increased[name] = min(increase, COUNT_MAX)
    return increased


def next_baseline(before: ScrapedPage | None, now: ScrapedPage) -> ScrapedPage:
    """Return the baseline for the next scrape.

    A counter that is missing or not finite keeps its previous value. So does one that *dips* (falls too little to have
    been reset), but only for one page. Its lower value is kept in ``dipped``, in case it stays there.
    """
    if before is None:
        return now
    is_complete = before.counters.keys() <= now.counters.keys() and isfinite(sum(now.counters.values()))
    has_too_many_gone = len(before.counters) - len(now.counters) > GONE_SAMPLES_MAX
    if (is_complete and not has_lower_counter(before, now)) or has_too_many_gone or has_restarted(before, now):
        return now
    new_values = {name: value for name, value in now.counters.items() if isfinite(value)}
    dipped = {}
    for name in new_values.keys() - before.dipped.keys():
        if is_dip(before.counters.get(name, 0.0), new_values[name]):
            dipped[name] = new_values.pop(name)
    return replace(now, counters=before.counters | new_values, dipped=dipped)


def has_restarted(before: ScrapedPage, now: ScrapedPage) -> bool:
    """Return True if the server restarted between two scrapes.

    If both pages give the process's start time, that decides. Otherwise a different build, or a drop in most counters,
    shows a restart. If only a few counters dropped, their tables were recreated and the server did not restart.
    """
    if before.starts and now.starts:
        return before.starts != now.starts
    if before.identity_lines != now.identity_lines:
        return True
    if not has_lower_counter(before, now):
        return False
    value_pairs = [
        (value, now.counters[name]) for name, value in before.counters.items() if value > 0 and name in now.counters
    ]
    return sum(later < earlier for earlier, later in value_pairs) * 2 > len(value_pairs)


@lru_cache(maxsize=GROUP_SIZE)  # this is asked five times about each page, in turn with the others of its group
def has_lower_counter(before: ScrapedPage, now: ScrapedPage) -> bool:
    """Return True if a counter is lower than before. One that is gone is not: some exporters drop idle series."""
    # The loop is left to built-in functions, which are faster.
    later_values = map(now.counters.get, before.counters, repeat(inf))
    return any(map(lt, later_values, before.counters.values(), strict=True))


def family_of(target: ScrapeTarget) -> str:
    """Return the metric family in which a server of ``target``'s role counts requests."""
    return ROUTER_FAMILY if target.role == "router" else NODE_FAMILY


def series_of(sample: str, target: ScrapeTarget, software_version: str | None = None) -> tuple[Series, Outcome] | None:
    """Return the ledger series and outcome that a sample counts, or None if its labels are unknown or too long."""
    labels = labels_of(sample)
    operation, outcome, resource = labels.get("operation", ""), labels.get("outcome", ""), labels.get("table", "")
    if operation not in _OPERATIONS or outcome not in _OUTCOMES or not 0 < len(resource) <= TEXT_LENGTH_MAX:
        return None
    if target.role == "router":
        location = {"address": target.name, "address_zone": target.zone, "check": labels.get("endpoint")}
    else:
        location = {"node": target.name, "node_zone": target.zone, "partition": labels.get("partition")}
    location["software_version"] = software_version
    if any(value is not None and len(value) > TEXT_LENGTH_MAX for value in location.values()):
        return None
    series = Series(
        source=Source.SERVER,
        host=target.name,
        zone=target.zone,
        operation=OperationClass(operation),
        resource=resource,
        **location,  # type: ignore[arg-type]  # all values are strings
    )
    return series, Outcome(outcome)


def to_readings(increases_by_series: Mapping[Series, dict[Outcome, int]], at: float) -> tuple[Reading, ...]:
    """Convert increases to ledger readings for the second ``at``. Series without an increase get no reading."""
    return tuple(Reading(series=series, at=int(at), counts=counts) for series, counts in increases_by_series.items())


class ScrapeGaps:
    """Counts failed scrapes by target, interval and reason, and keeps them until they are stored in the ledger."""

    def __init__(self) -> None:
        self._failed_scrapes: dict[tuple[str, str, int, str], int] = {}
        """By zone, target, start of the interval and reason."""

    def record(self, target: ScrapeTarget, problem: str, at: float) -> None:
        """Count one scheduled scrape that gave no usable data."""
        key = (target.zone, target.name, interval_of(at), f"scrape_{problem}")
        self._failed_scrapes[key] = self._failed_scrapes.get(key, 0) + 1

    def pending(self) -> list[tuple[str, tuple[Unobserved, ...]]]:
        """Return the failed scrapes that are not stored yet, by zone."""
        by_zone: dict[str, list[Unobserved]] = {}
        for (zone, name, start, reason), count in self._failed_scrapes.items():
            by_zone.setdefault(zone, []).append(
                Unobserved(
                    check=name,
                    connection=Connection.POOLED,
                    operation=OperationClass.CHECK,
                    at=start,
                    count=count,
                    reason=reason,
                )
            )
        return [(zone, tuple(gaps)) for zone, gaps in by_zone.items()]

    def mark_stored(self, zone: str, unobserved: tuple[Unobserved, ...]) -> None:
        """Subtract counts that have been stored. Failures recorded in the meantime stay pending."""
        for gap in unobserved:
            key = (zone, gap.check, gap.at, gap.reason)
            self._failed_scrapes[key] -= gap.count
            if not self._failed_scrapes[key]:
                del self._failed_scrapes[key]
