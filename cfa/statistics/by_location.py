"""Turn each location's counts into its availability and latency, for the API, the metrics and the report (pure).

A location's counts are one array: its good probes, its bad probes, and then the latency buckets of the good ones.
"""

from collections.abc import Mapping

import numpy as np

from cfa.statistics.matrix import quantile
from cfa.statistics.objective import availability
from cfa.statistics.windows import Counts
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.location_counts import WIDTH
from fivenines_core.wire.by_location import LocationFigures
from fivenines_core.wire.latency_limit import latency_bounds


def figures_by_location(
    counts: Mapping[str, Counts], inventory: Inventory, service: str | None, slow_ms: float | None = None
) -> tuple[LocationFigures, ...]:
    """Return the figures of each location that exists or has ``counts``: failing ones first, then those without data.

    ``service`` is None if the counts are those of all services. ``slow_ms`` is its latency limit.
    """
    assigned = _assigned(inventory, service, counts)
    bounds = latency_bounds(slow_ms)
    rows = []
    for location in {*inventory.locations, *counts}:
        own = counts.get(location, np.zeros(WIDTH, np.int64))
        good, bad = own[:2].tolist()
        rows.append(
            LocationFigures(
                location=location,
                assigned=location in assigned,
                good=good,
                bad=bad,
                availability=availability(good, bad),
                p50_ms=quantile(own[2:], 0.5, bounds),
                p99_ms=quantile(own[2:], 0.99, bounds),
            )
        )
    return tuple(sorted(rows, key=_worst_first))


def _assigned(inventory: Inventory, service: str | None, counts: Mapping[str, Counts]) -> set[str]:
    """Return the locations that are to probe. Where the inventory does not say, they are those that did."""
    if service is None:
        return set(inventory.locations or counts)
    if service in inventory.services and (checks := inventory.services[service].checks.values()):
        return {location for check in checks for location in inventory.locations_of(check)}
    return set(counts)


def _worst_first(row: LocationFigures) -> tuple[float, bool, bool, str]:
    return -row.bad / max(1, row.good + row.bad), not row.assigned, row.good > 0, row.location
