"""Forecast when a service's 30-day error budget runs out, or is available again (pure)."""

import numpy as np

from cfa.reports.model.trend_model import BudgetForecast
from cfa.services.budget import full_budget_remaining
from cfa.statistics.objective import budget_remaining
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.arrays import Floats, Ints

RATE_DAYS = 7


def forecast_budget(days: Ints | Floats, objective: float, probes_per_second: float, now: float) -> BudgetForecast:
    """Move the 30-day window forward day by day: old failures leave it, and new ones come at the recent rate.

    ``days`` holds the good and the bad requests of each day up to ``now``. Without planned probes
    (``probes_per_second`` is 0), the budget is the allowed share of the requests in the window. For a budget in time,
    pass seconds up and down, and one probe a second.
    """
    good, bad = days
    requests = good + bad
    allowed = 1.0 - objective
    if not allowed or not requests.any():
        return BudgetForecast(state="unknown")
    # ``ahead`` counts the days from now. ``kept_bad[d]`` is the number of past failures that are still in the window
    # after d days, and ``kept_requests[d]`` is the same for requests.
    ahead = np.arange(len(bad) + 1)
    kept_requests = _still_in_window(requests)
    kept_bad = _still_in_window(bad)
    recent = requests[-RATE_DAYS:]
    daily_requests = probes_per_second * DAY_SECONDS or recent.sum() / max(1, np.count_nonzero(recent))
    if probes_per_second:
        budget = np.full(len(ahead), allowed * daily_requests * len(bad))
        left: float | None = full_budget_remaining(bad.sum().item(), float(budget[0]))
    else:
        budget = allowed * (kept_requests + daily_requests * ahead)
        left = budget_remaining(int(good.sum()), int(bad.sum()), allowed)
    if left is not None and left <= 0:
        days_to_wait = next((day for day in ahead[1:].tolist() if kept_bad[day] < budget[day]), len(bad))
        return BudgetForecast(state="spent", left=left, recovers_at=now + days_to_wait * DAY_SECONDS)
    if not recent.any() or not requests[:-1].any():  # less than a day of data gives no rate
        return BudgetForecast(state="unknown", left=left)
    daily_bad = bad[-RATE_DAYS:].sum() / recent.sum() * daily_requests
    margin = budget - kept_bad - daily_bad * ahead
    if not (margin < 0).any():
        return BudgetForecast(state="lasts", left=left)
    # Interpolate between the last day with budget left and the first day without.
    last = int(np.argmax(margin < 0)) - 1
    days_left = last + float(margin[last] / (margin[last] - margin[last + 1]))
    return BudgetForecast(state="runs_out", left=left, runs_out_at=now + days_left * DAY_SECONDS)


def _still_in_window(by_day: Ints | Floats) -> Ints | Floats:
    """Return the sums as the oldest days drop out one by one: 1, 2, 4 gives 7, 6, 4, 0."""
    return np.append(by_day[::-1].cumsum()[::-1], 0)
