"""Compute how much of a service's error budget is left, and when it will be spent (pure).

There are two denominators. The *full* budget is the failures that the objective allows in 30 days of planned probes;
people see it only where there is no uptime, as for the store. The *earned* budget is the failures that it allows among
the attempts made so far. It stands in for the full one if a service has no planned probes.
"""

from collections.abc import Sequence
from itertools import dropwhile

from fivenines_core.model.inventory import BUDGET_SECONDS


def observed_rate(probes: Sequence[int], step_seconds: int) -> float:
    """Return the probes per second, from their numbers by step. Probing began within the first step that has any."""
    since_first_probe = list(dropwhile(lambda count: count == 0, probes))
    whole_steps = since_first_probe[1:]
    return sum(whole_steps) / (len(whole_steps) * step_seconds) if whole_steps else 0.0


def full_budget_remaining(bad: int, budget_failures: float) -> float:
    """Return the fraction of ``budget_failures`` that ``bad`` failed probes leave; negative if it is overspent."""
    return round(1.0 - bad / budget_failures, 9)


def full_budget_seconds(left: float | None, rate: float | None, *, is_window_full: bool) -> float | None:
    """Return the seconds until the full budget is spent at the burn ``rate``, or None if it will not be.

    Once the 30-day window is full, old failures are assumed to drop out of it at their average rate.
    """
    if left is None or rate is None or left <= 0 or rate <= 1:
        return None
    spent = 1 - left
    net_rate = rate - spent if is_window_full else rate
    return BUDGET_SECONDS * left / net_rate


def earned_budget_seconds(left: float | None, rate: float | None, hours: float) -> float | None:
    """Return the seconds until the earned budget is spent at the burn ``rate``, or None if it will not be.

    ``left`` is the fraction of the budget that remains. ``hours`` is the traffic in the 30-day window, measured in
    hours of current traffic. While the window is not yet full, every new attempt adds to the budget. Once it is full,
    old failures are assumed to drop out of it at their average rate.
    """
    if left is None or rate is None or left <= 0 or rate <= 1:
        return None
    window_seconds = hours * 3600
    is_window_full = window_seconds >= 0.99 * BUDGET_SECONDS
    # The budget comes back as old failures drop out, or else as new attempts earn it, which is a burn rate of 1.
    refill_rate = 1 - left if is_window_full else 1
    return min(BUDGET_SECONDS, window_seconds * left / (rate - refill_rate))
