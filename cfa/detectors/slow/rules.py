"""The rules by which slow responses get a page or a ticket (pure).

Each rule takes ``ticks``: the latest ten-second ticks in which one source had responses, the oldest first. It returns
the responses that meet it, or None. ``allowed`` is the share of slow responses that the objective allows.
"""

from collections.abc import Sequence
from functools import reduce
from itertools import dropwhile
from math import log
from operator import add

from cfa.config.policy import BUDGET_PERIOD_SECONDS, PAGE_BUDGET_FRACTION
from cfa.detectors.slow.report import Counts

KEPT_TICKS = 64
"""These cover the ten minutes of a busy source, and hold at least as many responses of a quiet one."""
LEAST_SLOW = 20
PAGE_SHARE = 0.5
STILL_SLOW_SHARE = 0.25
PAGE_WINDOW_SECONDS = 600.0
NOTHING_FAST_SECONDS = 300.0
HOUR_SECONDS = 3_600.0
DAY_SECONDS = 86_400.0
SHORTEST_DAY_SECONDS = 6 * HOUR_SECONDS
"""The rule for a day waits for so much history, or a single pause just after the first start would meet it."""
TRIPLE = 3
RESPONSE_SECONDS = 300.0
"""The time from a page until somebody acts."""
CLEAR_LOG_ODDS = 18.0
"""A miss is *clear* if its own share explains it e^18 times as well as the allowed one, as with four slow at 99 %."""
WINDOW_TICKS = (3, 4, 7, 13, 25, KEPT_TICKS)


def summed(ticks: Sequence[Counts]) -> Counts:
    """Return the sum of one or more counts."""
    return reduce(add, ticks)


def mostly_slow(ticks: Sequence[Counts], now: float) -> Counts | None:
    """Look for ten minutes in which at least 20 and at least half were slow, and a quarter in each third."""
    third_seconds = PAGE_WINDOW_SECONDS / 3
    thirds = [[tick for tick in ticks if (now - tick.until) // third_seconds == age] for age in (2, 1, 0)]
    if not all(third and summed(third).share >= STILL_SLOW_SHARE for third in thirds):
        return None
    window = [tick for third in thirds for tick in third]
    whole = summed(window)
    if whole.slow < LEAST_SLOW or whole.share < PAGE_SHARE:
        return None
    return _from_first_above(window, STILL_SLOW_SHARE / 2)


def nothing_fast(ticks: Sequence[Counts], fast_at: float, now: float) -> Counts | None:
    """Look for five minutes without a fast response, and 20 slow ones since the last fast one and within an hour."""
    since = max(fast_at, now - HOUR_SECONDS)
    run = [tick for tick in ticks if tick.until > since]
    if now - fast_at < NOTHING_FAST_SECONDS or sum(tick.slow for tick in run) < LEAST_SLOW:
        return None
    return summed(run)


def clear_miss(
    ticks: Sequence[Counts], allowed: float, seconds: float, *, least_share: float = 0.0, least_slow: int = 0
) -> Counts | None:
    """Look for the shortest time of at least ``seconds`` with clearly more slow ones than ``allowed``, in each third.

    The thirds keep single pauses out, such as that of a garbage collector.
    """
    for length in WINDOW_TICKS:
        window = list(dropwhile(lambda tick: tick.share <= allowed or tick.share < least_share, ticks[-length:]))
        # A window must end with a slow tick. If the slowness goes on, it soon will.
        if len(window) < 3 or window[-1].share <= allowed:
            continue
        third = len(window) // 3
        thirds = (window[:third], window[third:-third], window[-third:])
        whole = summed(window)
        has_lasted = whole.seconds >= seconds and all(summed(each).share > allowed for each in thirds)
        is_enough = whole.share >= least_share and whole.slow >= least_slow
        if has_lasted and is_enough and _log_odds(whole, allowed) >= CLEAR_LOG_ODDS:
            return whole
    return None


def slow_day(hours: Sequence[Counts], allowed: float, now: float) -> Counts | None:
    """Look for a day with at least 20 slow responses, and three times the allowed share."""
    if not hours or now - hours[0].since < SHORTEST_DAY_SECONDS:
        return None
    day = summed(hours)
    return _from_first_above(hours, 0.0) if day.slow >= LEAST_SLOW and day.share >= TRIPLE * allowed else None


def is_day_still_slow(hours: Sequence[Counts], allowed: float) -> bool:
    """Return whether the last day misses the objective, with enough slow responses to keep its ticket open."""
    return bool(hours) and summed(hours).slow >= LEAST_SLOW / 2 and summed(hours).share > allowed


def threatens_budget(counts: Counts, allowed: float) -> bool:
    """Return whether so much of 30 days' slow responses will be spent, by the time that somebody acts, as to page."""
    excess_seconds = (counts.share - allowed) * (counts.seconds + RESPONSE_SECONDS)
    return excess_seconds >= PAGE_BUDGET_FRACTION * allowed * BUDGET_PERIOD_SECONDS


def _from_first_above(ticks: Sequence[Counts], share: float) -> Counts:
    """Return the sum without the fast time at the start."""
    return summed(list(dropwhile(lambda tick: tick.share <= share, ticks)))


def _log_odds(counts: Counts, allowed: float) -> float:
    """Return the logarithm of how much likelier the counts are at their own share than at the ``allowed`` one."""
    fast = counts.total - counts.slow
    of_fast = fast * log((1 - counts.share) / (1 - allowed)) if fast else 0.0
    return counts.slow * log(counts.share / allowed) + of_fast
