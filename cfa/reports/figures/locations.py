"""Sum the report's probes by service and location, and find the time that each location did not observe (pure)."""

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping
from math import ceil

import numpy as np

from cfa.config.slow import SlowObjective
from cfa.reports.model.report import LocationLine
from cfa.statistics.by_location import figures_by_location
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.location_counts import WIDTH, location_counts, service_and_location
from fivenines_core.wire.arrays import Ints, Mask
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.service_points import ALL_SERVICES, STORE
from fivenines_core.wire.totals import Totals, sort_order, sum_groups


class LocationSums:
    """Each service's counts from each location over the intervals in ``starts``, and which of those have results."""

    def __init__(self, starts: range) -> None:
        self._starts = starts
        self._counts: dict[str, dict[str, Ints]] = defaultdict(lambda: defaultdict(lambda: np.zeros(WIDTH, np.int64)))
        self._has_results: dict[tuple[str, str], Mask] = defaultdict(lambda: np.zeros(len(starts), bool))

    def add(self, totals: Totals) -> None:
        """Add a chunk of totals of the kind ``locations``."""
        counts = location_counts(totals)
        is_inside = (totals.start >= self._starts.start) & (totals.start < self._starts.stop)
        has_probes = counts[:2].any(axis=0)  # these two are the good and the bad probes
        is_wanted = is_inside & has_probes
        # ``order`` lists the wanted rows, sorted by key, and ``firsts`` is where each key's group begins in it.
        order = sort_order(totals.key, totals.start)
        order = order[is_wanted[order]]
        firsts = np.flatnonzero(np.diff(totals.key[order], prepend=-1))
        interval_of_row = (totals.start[order] - self._starts.start) // INTERVAL_SECONDS
        intervals_by_key = np.split(interval_of_row, firsts)[1:]  # the piece before the first group is empty
        keys = totals.key[order[firsts]]
        sums_by_key = sum_groups(counts, order, firsts).T
        for key, sums, intervals in zip(keys, sums_by_key, intervals_by_key, strict=True):
            place = service_and_location(totals.keys[key])
            if place is None:
                continue
            service, location = place
            if service != STORE:
                for name in (service, ALL_SERVICES):
                    self._counts[name][location] += sums
                    self._has_results[name, location][intervals] = True

    def lines(
        self, inventory: Inventory, slow: Mapping[str, SlowObjective], due: Callable[[Mask], Mask]
    ) -> Iterator[LocationLine]:
        """Yield a line for each location that probed or should have: for all services together, then for each service.

        Given the intervals that have results, ``due`` returns those that should have some by now.
        """
        for service, counts in sorted(self._counts.items()):
            limit_ms = slow[service].limit_ms if service in slow else None
            for row in figures_by_location(counts, inventory, service or None, limit_ms):
                if row.assigned or row.availability is not None:
                    reach = ceil(_shortest_interval(inventory, service, row.location) / INTERVAL_SECONDS)
                    has_results = self._has_results[service, row.location]
                    unobserved = _count_unobserved(has_results[due(has_results)], reach)
                    yield LocationLine(
                        scope_kind="service" if service else "all",
                        scope=service,
                        location=row.location,
                        n=row.good + row.bad,
                        bad=row.bad,
                        ratio=row.availability,
                        p50_ms=row.p50_ms,
                        p99_ms=row.p99_ms,
                        unobserved_minutes=unobserved * INTERVAL_SECONDS // 60,
                    )


def _shortest_interval(inventory: Inventory, service: str, location: str) -> float:
    """Return the seconds between a location's probes of a service, or of any service."""
    names = inventory.services if service == ALL_SERVICES else inventory.services.keys() & {service}
    checks = (check for name in names for check in inventory.services[name].checks.values())
    return min(
        (check.interval_seconds for check in checks if not check.locations or location in check.locations),
        default=INTERVAL_SECONDS,
    )


def _count_unobserved(has_results: Mask, reach: int) -> int:
    """Count the intervals without a result. A result holds for ``reach`` intervals, until the next probe is due."""
    observed = np.flatnonzero(has_results)
    if not observed.size:
        return len(has_results)
    gaps = np.diff(observed, prepend=-1, append=len(has_results))
    return int(np.maximum(gaps - reach, 0).sum())
