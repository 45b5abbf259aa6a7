"""Keep the account of a database, whose budget is a number of failures because it has no uptime (pure).

There are two ways to size that budget. Take an objective of 99.9% and a probe a minute:

The *full* budget is the failures allowed among all the probes that are scheduled for 30 days: 43.2 of 43,200. It is the
one that people see.

The *earned* budget is the failures allowed among the attempts made so far: 1.44 of 1,440 after the first day. It stands
in for the full budget if a service has no scheduled probes.

A *burn rate* is the current failure ratio divided by the allowed ratio. At a rate of 1 the budget lasts exactly 30
days.
"""

from typing import NamedTuple

from cfa.services.figures import ServiceFigures
from cfa.statistics.objective import budget_remaining
from fivenines_core.model.inventory import BUDGET_SECONDS, Inventory
from fivenines_core.model.resources import WHOLE_STORE
from fivenines_core.model.time_units import HOUR_SECONDS
from fivenines_core.wire.api_accounts import Account


class FailureBudget(NamedTuple):
    """The fraction of a budget that is ``left``, and when the burn rate will have spent it, if it ever will."""

    left: float | None
    gone_at: float | None


def failure_account(service: ServiceFigures) -> Account:
    """Return the account of a service without an uptime. Without scheduled probes, the earned budget stands in."""
    month = service.last_30_days
    earned = service.allowed_failure_ratio * (month.good + month.bad)
    budget = full_budget(service) if service.budget_failures else earned_budget(service)
    rate = service.attempts_burn_rate()
    return Account(
        objective=service.objective,
        start=service.at - BUDGET_SECONDS,
        end=service.at,
        unit="probes" if service.is_probed else "requests",
        allowed=service.budget_failures or earned,
        spent=month.bad,
        remaining=budget.left,
        attainment=month.availability,
        verdict=_verdict(service, budget.left),
        burn_rates={} if rate is None else {"1h": rate},
        gone_at=budget.gone_at,
        counted_since=service.watched_since(),
        is_measured=service.last_hour.good + service.last_hour.bad > 0,
    )


def _verdict(service: ServiceFigures, left: float | None) -> str:
    if left is not None and left < 0:
        return "missed"
    has_full_window = left is not None and service.is_probed and service.watched_since() is None
    return "met" if has_full_window else "not_enough_watched"


def full_budgets(inventory: Inventory, store_objective: float) -> dict[str, float]:
    """Return the full budget of each service, and the store's under ``WHOLE_STORE``; 0 without scheduled probes."""
    budgets = {name: service.budget_failures for name, service in inventory.services.items()}
    budgets[WHOLE_STORE] = store_budget(inventory, store_objective)
    return budgets


def store_budget(inventory: Inventory, objective: float) -> float:
    """Return the full budget of the tables that belong to no service."""
    return (1.0 - objective) * inventory.store_probes_per_second * BUDGET_SECONDS


def full_budget_remaining(bad: int, budget_failures: float) -> float:
    """Return the fraction of ``budget_failures`` that ``bad`` failed probes leave; negative if it is overspent."""
    return round(1.0 - bad / budget_failures, 9)  # rounding removes floating-point noise


def full_budget(service: ServiceFigures) -> FailureBudget:
    """Return the state of a service's full budget. The service must have scheduled probes.

    Once the 30-day window is full, old failures are assumed to drop out of it at their average rate. That rate equals
    the fraction spent: failures that took half of the budget in 30 days had a burn rate of 0.5.
    """
    left = full_budget_remaining(service.last_30_days.bad, service.budget_failures)
    rate = service.attempts_burn_rate()
    if rate is None or left <= 0 or rate <= 1:
        return FailureBudget(left, gone_at=None)
    is_window_full = service.watched_since() is None
    refill_rate = 1 - left if is_window_full else 0
    return FailureBudget(left, gone_at=service.at + BUDGET_SECONDS * left / (rate - refill_rate))


def earned_budget(service: ServiceFigures) -> FailureBudget:
    """Return the state of a service's earned budget. Its end is expected at most 30 days ahead."""
    month, hour = service.last_30_days, service.last_hour
    left = budget_remaining(month.good, month.bad, service.allowed_failure_ratio)
    rate = service.attempts_burn_rate()
    if left is None or rate is None or left <= 0 or rate <= 1:
        return FailureBudget(left, gone_at=None)
    # The window's attempts as a time of current traffic: 1,440 attempts are 24 hours if the last hour had 60.
    traffic_seconds = (month.good + month.bad) / (hour.good + hour.bad) * HOUR_SECONDS
    # That is only an estimate, so a window that is nearly full counts as full.
    is_window_full = traffic_seconds >= 0.99 * BUDGET_SECONDS
    # In a full window, the budget is refilled as old failures drop out; their average burn rate is ``1 - left``. Until
    # then, new attempts add to the budget, just fast enough to make up for a burn rate of 1.
    refill_rate = 1 - left if is_window_full else 1
    seconds = min(BUDGET_SECONDS, traffic_seconds * left / (rate - refill_rate))
    return FailureBudget(left, gone_at=service.at + seconds)
