"""Model the requests of many tenants, for the ledgers of :mod:`benchmarks.many_parts` and :mod:`benchmarks.customers`.

All tenants are equally busy, unless ``BENCH_DEAD=1`` is set. Then every fifth tenant is *quiet*: it makes a request a
minute, and none at night. And ten tenants are *dead* for a week each, in which they have no success. Five of these are
quiet, and then have one failed request about every three hours.
"""

import os
from itertools import cycle
from typing import NamedTuple

import numpy as np

from cfa.reports.model.period import Period
from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.interval import INTERVAL_SECONDS

HOUR = 3_600
DAY = 24 * HOUR
WEEK = 7 * DAY
HAS_DEAD_TENANTS = os.environ.get("BENCH_DEAD") == "1"
QUIET_EVERY = 5
QUIET_REQUESTS_PER_INTERVAL = 5
WAKING_HOURS = range(6, 22)
CYCLE_INTERVALS = 37
"""A quiet tenant that is dead has one failure in so many intervals."""
DEAD_ACROSS_START = 0
DEAD_ACROSS_END = 5
DEAD_ELSEWHERE = (1, 10, 2, 15, 3, 20, 4, 6)
DEAD_BEFORE_EDGE_SECONDS = 3 * DAY + 5 * HOUR
"""Not a whole number of days, because a day with both successes and a dead time is more work to read."""


class Situation(NamedTuple):
    """Everything but chance that the requests of an interval depend on."""

    place_in_cycle: int
    is_night: bool
    dead_tenants: tuple[int, ...]


def dead_weeks(reported: Period, starts: range) -> dict[int, range]:
    """Return the times in which tenants are dead, by the tenant's number. ``starts`` are the ledger's intervals."""
    if not HAS_DEAD_TENANTS:
        return {}
    across_start = reported.start - DEAD_BEFORE_EDGE_SECONDS
    across_end = min(reported.end - DEAD_BEFORE_EDGE_SECONDS, starts.stop - WEEK)
    # The others begin half a week apart, so that some begin as others end, and there are fewer situations.
    step = WEEK // 2
    earliest = starts.start + (across_start - starts.start) % step
    elsewhere = range(earliest, starts.stop - WEEK + 1, step) or [starts.start]
    beginnings = {DEAD_ACROSS_START: across_start, DEAD_ACROSS_END: across_end}
    beginnings.update(zip(DEAD_ELSEWHERE, cycle(elsewhere)))
    return {tenant: range(since, since + WEEK) for tenant, since in beginnings.items()}


def situation_at(start: int, weeks: dict[int, range]) -> Situation:
    """Return the situation in an interval, given the :func:`dead_weeks`."""
    return Situation(
        place_in_cycle=start // INTERVAL_SECONDS % CYCLE_INTERVALS,
        is_night=start % DAY // HOUR not in WAKING_HOURS,
        dead_tenants=tuple(tenant for tenant, week in weeks.items() if start in week),
    )


def draw_requests(
    situation: Situation, tenant_count: int, busy_requests: int, failed_share: float, dice: np.random.Generator
) -> tuple[Ints, Ints]:
    """Return each tenant's good and failed requests in an interval, of which a busy one makes about ``busy_requests``."""
    tenants = np.arange(tenant_count)
    is_quiet = HAS_DEAD_TENANTS & (tenants % QUIET_EVERY == 0)
    is_dead = np.isin(tenants, situation.dead_tenants)
    quiet_requests = 0 if situation.is_night else QUIET_REQUESTS_PER_INTERVAL
    requests = dice.poisson(np.where(is_quiet, quiet_requests, busy_requests))
    has_its_turn = tenants % CYCLE_INTERVALS == situation.place_in_cycle
    requests = np.where(is_quiet & is_dead, has_its_turn, requests)
    failed = dice.binomial(requests, np.where(is_dead, 1, failed_share))
    return requests - failed, failed
