"""Define customers and their service level agreements, or SLAs (pure).

The *objective* of a service is the team's own, and decides pages and budgets. The *target* is a contract's, and is all
that a customer sees. Each service or part of a customer is one *line*, with a verdict and a credit of its own.
"""

import datetime as dt
from dataclasses import dataclass
from typing import Literal

SlaUnit = Literal["week", "month", "quarter", "year"]
Sending = Literal["manually", "automatically"]


@dataclass(frozen=True, slots=True)
class CreditTier:
    """An uptime ``below`` this ratio earns a credit of ``percent``."""

    below: float
    percent: float


@dataclass(frozen=True, slots=True, kw_only=True)
class Sla:
    """A contract. Its ``credits`` are in order, from the highest uptime to the lowest."""

    name: str
    target: float
    credits: tuple[CreditTier, ...] = ()
    every: SlaUnit = "month"
    send: Sending = "manually"

    def credit_percent(self, downtime_seconds: float, period_seconds: float) -> float:
        """Return the credit for some downtime. Exactly the time that a tier allows does not earn its credit."""
        earned = [tier for tier in self.credits if downtime_seconds > allowed_seconds(tier.below, period_seconds)]
        return max((tier.percent for tier in earned), default=0.0)


@dataclass(frozen=True, slots=True, kw_only=True)
class Customer:
    """A customer, whose contract counts from the start of the day ``since``.

    ``page`` names an entry of ``status_pages``. Without it, the alarm engine generates a page.
    """

    name: str
    title: str
    sla: Sla
    services: tuple[str, ...]
    to: tuple[str, ...] = ()
    since: dt.date | None = None
    page: str | None = None


def allowed_seconds(uptime: float, period_seconds: float) -> float:
    """Return the downtime that leaves this uptime. It is rounded, because 1 − 0.999 is not quite 0.001 as a float."""
    return round((1.0 - uptime) * period_seconds, 6)
