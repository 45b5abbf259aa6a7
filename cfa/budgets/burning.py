"""Say how fast a budget is being spent, and when it will be gone or back. It is the same for all objectives (pure).

A *burn rate* is what was spent in some time, divided by what the objective allows in it. At a rate of 1, a budget
lasts exactly as long as its window.
"""

from bisect import bisect_left
from collections.abc import Callable, Sequence
from copy import replace
from typing import NamedTuple

from fivenines_core.model.budget_window import is_rolling
from fivenines_core.model.inventory import MonitoredService
from fivenines_core.model.spans import Span
from fivenines_core.model.time_units import DAY_SECONDS, HOUR_SECONDS
from fivenines_core.wire.api_accounts import Account
from fivenines_core.wire.interval import INTERVAL_SECONDS

BURN_WINDOWS = frozendict(
    {
        "5m": 300,
        "30m": 1_800,
        "1h": HOUR_SECONDS,
        "2h": 2 * HOUR_SECONDS,
        "6h": 6 * HOUR_SECONDS,
        "1d": DAY_SECONDS,
        "3d": 3 * DAY_SECONDS,
    }
)
"""The times that the built-in burn-rate rules look back, in seconds."""


class Spent(NamedTuple):
    """The ``bad`` ones among the ``measured`` seconds or responses of some time."""

    bad: float
    measured: float


type Spending = Callable[[float, float], Spent]
"""Returns what one source has counted from a start to an end."""


def burn_rate(sources: Sequence[Spending], objective: float, at: float, seconds: float) -> float | None:
    """Return the burn rate of the ``seconds`` before ``at`` by the worst source, or None if nothing was measured."""
    if objective == 1:  # it allows nothing, so there is nothing to divide by
        return None
    counts = (spending(at - seconds, at) for spending in sources)
    rates = [round(bad / measured / (1 - objective), 6) for bad, measured in counts if measured]
    return max(rates, default=None)


def with_outlook(account: Account, sources: Sequence[Spending], at: float) -> Account:
    """Add the burn rates to an account, and when it will be gone or back. Its own source comes first."""
    rates = {name: burn_rate(sources, account.objective, at, seconds) for name, seconds in BURN_WINDOWS.items()}
    account = replace(account, burn_rates={name: rate for name, rate in rates.items() if rate is not None})
    if not account.allowed or account.spent is None:
        return account
    if account.spent >= account.allowed:
        return replace(account, back_at=_back_at(account, account.allowed, sources[0], at))
    return replace(account, gone_at=_gone_at(account, account.allowed - account.spent, sources[0], at))


def _gone_at(account: Account, left: float, spending: Spending, at: float) -> float | None:
    hour = spending(at - HOUR_SECONDS, at)
    if not hour.bad:
        return None
    if account.unit == "seconds":
        per_second = hour.bad / hour.measured
    else:
        per_second = hour.bad / _counted_seconds_of_hour(account, at)
    gone_at = at + left / per_second
    if not is_rolling(account.window):
        return gone_at if gone_at < account.end else None
    # Up to a rate of 1, a rolling window gives back as much as is spent.
    is_in_sight = hour.bad > (1 - account.objective) * hour.measured and gone_at - at < account.end - account.start
    return gone_at if is_in_sight else None


def _counted_seconds_of_hour(account: Account, at: float) -> float:
    """Return how much of the last hour an account has existed. One that began with its window is older than that."""
    since = account.counted_since or account.start
    return HOUR_SECONDS if since <= account.start else min(HOUR_SECONDS, max(1.0, at - since))


def _back_at(account: Account, allowed: float, spending: Spending, at: float) -> float:
    """Return the end of a calendar's window, or when enough of what is spent will have left a rolling one."""
    if not is_rolling(account.window):
        return account.end
    waits = range(0, int(at - account.start), INTERVAL_SECONDS)
    steps = bisect_left(waits, True, key=lambda wait: spending(account.start + wait, at).bad < allowed)
    return at + steps * INTERVAL_SECONDS


def recent_time(service: MonitoredService | None, at: float) -> Span:
    """Return the time in which an objective must have been measured: an hour, or two intervals of rarer checks."""
    intervals = [check.interval_seconds for check in service.checks.values()] if service else []
    return at - max(HOUR_SECONDS, 2 * min(intervals, default=0.0)), at
