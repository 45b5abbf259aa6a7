"""Take fivenines' own probes off the servers' counts (pure).

Otherwise, a route or a service with few real requests would look better with each healthy probe. The counts are
``Totals`` from the ledger: ``totals.keys`` lists what was counted, and ``totals.key`` holds each row's index into that
list.
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import replace

import numpy as np

from cfa.uptime.ledger.interval_shares import are_inside
from cfa.uptime.record import WatchedTime
from cfa.uptime.requests.downtime import Array
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.resources import service_of_key
from fivenines_core.wire.categories import Level, Outcome, Source
from fivenines_core.wire.counts import OUTCOMES
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.part import Part
from fivenines_core.wire.totals import TotalKey, Totals
from fivenines_core.wire.traffic import MIN_FRACTION_OF_PROBES, OTHER

_GOOD_AND_BAD = np.array([[OUTCOMES.index(Outcome.SUCCESS)], [OUTCOMES.index(Outcome.SERVER_FAULT)]])
"""The outcomes that a canary and a server count alike. A probe that got no response may never have arrived."""


def has_own_probes(totals: Totals, inventory: Inventory) -> bool:
    """Return whether any of these are a server's counts that may include our probes."""
    probed_resources = {
        resource
        for service in inventory.services.values()
        if service.probed_parts
        for part in (OTHER, *service.probed_parts.values())
        for resource in inventory.renames.all_names(str(Part(service.name, part)))
    }
    return any(key.resource in probed_resources and key.source is Source.SERVER for key in totals.keys)


def may_have_probes_as_a_tenant(totals: Totals, inventory: Inventory) -> bool:
    """Return whether any of these are the counts of servers that may have made up a tenant for our probes."""
    names = {name for name, service in inventory.services.items() if service.may_count_probes_as_a_tenant}
    of_servers = (key for key in totals.keys if key.source is Source.SERVER)
    return bool(names) and any(inventory.renames.name(service_of_key(key) or "") in names for key in of_servers)


def without_own_probes(
    by_check: Totals, inventory: Inventory, watched: WatchedTime, *, of_services: bool = False
) -> Totals:
    """Return totals by check in which the servers' counts of each probed route lack its probes.

    No count falls below zero, so probes that the servers have not counted take nothing from other routes.

    With ``of_services``, the probes that were counted under some tenant come off too. It is not known under which, so
    only the sums of whole services are then right, and not those of their parts.
    """
    probe_keys: dict[str, dict[str, list[int]]] = defaultdict(lambda: defaultdict(list))
    server_keys: dict[str, dict[str, list[int]]] = defaultdict(lambda: defaultdict(list))
    for number, key in enumerate(by_check.keys):
        service = inventory.services.get(inventory.renames.name(service_of_key(key) or ""))
        if service is None:
            continue
        if _is_of_probes(key) and key.check and key.check in service.probed_parts:
            probe_keys[service.name][service.probed_parts[key.check]].append(number)
        elif key.source is Source.SERVER and key.part:
            server_keys[service.name][key.part.name].append(number)
    if not probe_keys or not len(by_check.start):
        return by_check

    table = _Table(by_check)
    for name, by_route in probe_keys.items():
        by_part = server_keys[name]
        names = inventory.renames.all_names(name)
        are_counted = ~are_inside(table.starts, watched.with_uncounted_probes(names))
        all_probes = table.sums([])
        left = table.sums([])
        for route, keys in by_route.items():
            good, bad = table.sums(keys) * are_counted
            # To a server, a refused probe is a success. Taken off its failures, it would erase a real one.
            refused = bad * are_inside(table.starts, watched.with_refused_probes(names, route))
            probes = np.array([good + refused, bad - refused])
            all_probes += probes
            # Servers that count by tenant have no such route. Probes name no tenant, so they usually are under OTHER.
            left += table.take_off(probes, by_part.get(route) or by_part.get(OTHER, []))
        if of_services and by_part and inventory.services[name].may_count_probes_as_a_tenant:
            # A few are always left, because a server counts those at an interval's edge in the next.
            are_elsewhere = 2 * left.sum(axis=0) > all_probes.sum(axis=0)
            counted = _under_one_tenant(left * are_elsewhere, [table.sums(keys) for keys in by_part.values()])
            table.take_off(counted, (number for keys in by_part.values() for number in keys))
    return replace(by_check, counts=table.counts)


def _under_one_tenant(probes: Array, tenants: Sequence[Array]) -> Array:
    """Return the probes that a tenant's requests can include, in the intervals in which that is nearly all of them."""
    included = np.minimum(tenants, probes)  # indexed by [tenant, good or bad, interval]
    best_tenant = included.sum(axis=1).argmax(axis=0)
    most = included[best_tenant, :, np.arange(len(best_tenant))].T
    return np.asarray(most * (most.sum(axis=0) >= MIN_FRACTION_OF_PROBES * probes.sum(axis=0)))


class _Table:
    """A copy of some totals' ``counts``. Sums and probes are indexed by ``[good or bad, interval]``."""

    def __init__(self, totals: Totals) -> None:
        self.counts = totals.counts.copy()
        self.starts = np.arange(totals.start.min(), totals.start.max() + 1, INTERVAL_SECONDS)
        self._intervals = (totals.start - self.starts[0]) // INTERVAL_SECONDS
        self._rows_of_key = totals.rows_by_key()

    def sums(self, keys: Iterable[int]) -> Array:
        sums = np.zeros((2, len(self.starts)), np.int64)
        for number in keys:
            rows = self._rows_of_key[number]
            sums[:, self._intervals[rows]] += self.counts[_GOOD_AND_BAD, rows]
        return sums

    def take_off(self, probes: Array, keys: Iterable[int]) -> Array:
        """Take probes off some keys, such as one for each zone, and return those that are left."""
        left = probes.copy()
        for number in keys:
            rows = self._rows_of_key[number]
            taken = np.minimum(self.counts[_GOOD_AND_BAD, rows], left[:, self._intervals[rows]])
            self.counts[_GOOD_AND_BAD, rows] -= taken
            left[:, self._intervals[rows]] -= taken
            if not left.any():
                break
        return left


def _is_of_probes(key: TotalKey) -> bool:
    """Return whether these are a canary's requests, including the retries with which it confirms a failure."""
    return key.source is Source.CANARY and key.level is not Level.CALL
