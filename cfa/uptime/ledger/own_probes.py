"""Take fivenines' own probes off the servers' counts of the routes that checks probe (pure).

Otherwise, a route with few real requests would look better with each healthy probe. The counts are ``Totals`` from the
ledger: ``totals.keys`` lists what was counted, and ``totals.key`` holds each row's index into that list.
"""

from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import replace

import numpy as np

from cfa.uptime.ledger.interval_shares import are_inside
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.resources import service_of_key
from fivenines_core.model.spans import Span
from fivenines_core.wire.categories import Level, Outcome, Source
from fivenines_core.wire.counts import OUTCOMES
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.part import Part
from fivenines_core.wire.totals import TotalKey, Totals
from fivenines_core.wire.traffic import OTHER

type RefusedTimes = Callable[[str, str], Sequence[Span]]
"""Given a service and a route, returns the intervals in which its probes failed with a status such as 401 or 302."""
_GOOD = OUTCOMES.index(Outcome.SUCCESS)
_BAD = OUTCOMES.index(Outcome.SERVER_FAULT)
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


def without_own_probes(by_check: Totals, inventory: Inventory, refused_times: RefusedTimes) -> Totals:
    """Return totals by check in which the servers' counts of each probed route lack its probes.

    No count falls below zero, so probes that the servers have not counted take nothing from other routes.
    """
    probe_keys = defaultdict(list)
    server_keys = defaultdict(list)
    for number, key in enumerate(by_check.keys):
        service = inventory.services.get(inventory.renames.name(service_of_key(key) or ""))
        if service is None:
            continue
        if _is_of_probes(key) and key.check and key.check in service.probed_parts:
            probe_keys[service.name, service.probed_parts[key.check]].append(number)
        elif key.source is Source.SERVER and key.part:
            server_keys[service.name, key.part.name].append(number)
    if not probe_keys or not len(by_check.start):
        return by_check

    counts = by_check.counts.copy()
    intervals = (by_check.start - by_check.start.min()) // INTERVAL_SECONDS
    rows_of_key = by_check.rows_by_key()
    for route, keys in probe_keys.items():
        name, _ = route
        # Servers that count by tenant have no such route. They count the probes, which name no tenant, under OTHER.
        counting_keys = server_keys[route] or server_keys[name, OTHER]
        probe_rows = np.concatenate([rows_of_key[number] for number in keys])
        good = counts[_GOOD, probe_rows]
        bad = counts[_BAD, probe_rows]
        # To a server, a refused probe is a success. Taken off its failures, it would erase a real one.
        refused = bad * are_inside(by_check.start[probe_rows], refused_times(*route))
        for outcome, probes in ((_GOOD, good + refused), (_BAD, bad - refused)):
            probes_left = np.zeros(intervals.max() + 1, np.int64)
            np.add.at(probes_left, intervals[probe_rows], probes)
            for number in counting_keys:  # one for each zone
                rows = rows_of_key[number]
                taken = np.minimum(counts[outcome, rows], probes_left[intervals[rows]])
                counts[outcome, rows] -= taken
                probes_left[intervals[rows]] -= taken
    return replace(by_check, counts=counts)


def _is_of_probes(key: TotalKey) -> bool:
    """Return whether these are a canary's requests, including the retries with which it confirms a failure."""
    return key.source is Source.CANARY and key.level is not Level.CALL
