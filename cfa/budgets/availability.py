"""Keep the account of a service's objective for availability, which is its downtime in time (pure)."""

from math import ceil, inf

from cfa.budgets.burning import Spending, Spent, recent_time, with_outlook
from cfa.uptime.calculator import STALE_SECONDS, UptimeCalculator
from cfa.uptime.timeline import Timeline, Uptime
from fivenines_core.model.budget_window import window_span
from fivenines_core.model.spans import Span, clip, length
from fivenines_core.wire.api_accounts import Account


def span_of(calculator: UptimeCalculator, service: str) -> Span:
    """Return the time that a service's window covers now. Outages are recorded in whole seconds."""
    inventory = calculator.inventory
    return window_span(inventory.window_of(service), ceil(calculator.at), inventory.time_zone)


def downtime_spending(calculator: UptimeCalculator, timeline: Timeline) -> Spending:
    """Return the function that gives the downtime and the watched seconds of any time."""
    if _requests_known_until(calculator, timeline.service) < calculator.at:
        return lambda _start, _end: Spent(0, 0)  # a rate without the latest requests would fall while they fail
    # Most services have had no downtime at all, and lists ask for many times of each.
    has_downtime = bool(timeline.watched and timeline.downtime_in(timeline.watched[0][0], timeline.watched[-1][1]))

    def spending(start: float, end: float) -> Spent:
        seconds = timeline.downtime_in(start, end) if has_downtime else 0.0
        return Spent(seconds, length(clip(timeline.watched, start, end)))

    return spending


def availability_account(calculator: UptimeCalculator, timeline: Timeline, objective: float, uptime: Uptime) -> Account:
    """Return a service's account. ``uptime`` holds the figures of its window, and is empty until they have been read."""
    start, end = span_of(calculator, timeline.service)
    window = calculator.inventory.window_of(timeline.service)
    if uptime.uptime_verdict is None:
        return Account(objective=objective, window=window, start=start, end=end, unit="seconds")
    watched = clip(timeline.watched, start, end)
    account = Account(
        objective=objective,
        window=window,
        start=start,
        end=end,
        unit="seconds",
        allowed=uptime.downtime_allowed_seconds,
        spent=uptime.downtime_seconds,
        remaining=uptime.downtime_budget_remaining,
        attainment=uptime.uptime,
        verdict=uptime.uptime_verdict,
        counted_since=watched[0][0] if watched else None,
        is_measured=bool(watched) and _is_measured(calculator, timeline),
    )
    return with_outlook(account, [downtime_spending(calculator, timeline)], ceil(calculator.at))


def _is_measured(calculator: UptimeCalculator, timeline: Timeline) -> bool:
    _, until = timeline.watched[-1]
    since, _ = recent_time(calculator.inventory.services.get(timeline.service), calculator.at)
    return min(until, _requests_known_until(calculator, timeline.service)) >= since


def _requests_known_until(calculator: UptimeCalculator, service: str) -> float:
    """Return the time after which only a service's checks are known. They say nothing about its real requests."""
    return calculator.shares.read_at + STALE_SECONDS if calculator.counts_traffic(service) else inf
