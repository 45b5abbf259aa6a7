"""Define customers and their service level agreements, or SLAs (pure)."""

import datetime as dt
from collections.abc import Iterable
from dataclasses import dataclass
from math import floor
from typing import Literal

from fivenines_core.wire.part import ServiceOrPart, parse_name
from fivenines_core.wire.traffic import EvidenceSource

SlaUnit = Literal["week", "month", "quarter", "year"]
Sending = Literal["manually", "automatically"]
Interval = Literal["1m", "5m", "1h", "period"]
_ROW_SECONDS: dict[Interval | None, int] = {"1m": 60, "5m": 300, "1h": 3_600, "period": 300, None: 300}
SAMPLES_PER_INTERVAL = 4
"""With fewer samples in a contract's interval, the counts cannot show in which interval a request failed."""
CREDIT_DIGITS = 2


@dataclass(frozen=True, slots=True)
class Threshold:
    """An interval is down if this ``share`` of it fails, or with ``must_exceed`` only if more does."""

    share: float
    must_exceed: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class Counting:
    """A contract's definition of downtime (docs/reference/contracts.md).

    ``interval`` is the length of the intervals in which the contract judges its period, and ``period`` makes the whole
    period a single one. Without an ``interval``, downtime is counted by fivenines' own rules.
    """

    interval: Interval | None = None
    down_at: Threshold | None = None
    min_requests: int = 0
    min_outage_seconds: float = 0.0
    uptime_from: tuple[EvidenceSource, ...] | None = None
    """None means the sources of each service's own ``uptime_from``."""
    hours: str | None = None
    holidays: tuple[dt.date, ...] = ()
    max_maintenance_seconds: float | None = None

    @property
    def row_seconds(self) -> int:
        """The time that one row covers in the list that proves a contract's figure.

        That is the contract's interval, or five minutes if it has none or judges the whole period at once.
        """
        return _ROW_SECONDS[self.interval]

    @property
    def needs_healthy_counts(self) -> bool:
        """True if the figure also depends on the counts of five-minute intervals in which nothing failed.

        That is so if requests are summed over an hour or the whole period, where good ones lower the failed share.
        """
        return self.interval in ("1h", "period") and self.uptime_from != ("checks",)

    def is_blurred_by(self, sample_seconds: float) -> bool:
        """Return whether counts that are so far apart cannot show in which interval a request failed."""
        return self.interval not in (None, "period") and SAMPLES_PER_INTERVAL * sample_seconds > self.row_seconds


@dataclass(frozen=True, slots=True)
class CreditTier:
    """An uptime ``below`` this ratio earns a credit, which has one of three forms.

    It is ``percent`` of the fee, ``days`` of service, or a ``multiple`` of the downtime's share of the period's fee.
    """

    below: float
    percent: float = 0.0
    days: float = 0.0
    multiple: float = 0.0

    def credit(self, down_share: float) -> float:
        """Return the credit in days, or else in percent of the fee. ``down_share`` is the downtime's share of the period.

        Only a ``multiple`` depends on that share. Its percentage is rounded half up, and is at most 100.
        """
        if not self.multiple:
            return self.days or self.percent
        scale: int = 10**CREDIT_DIGITS
        percent = 100 * self.multiple * down_share
        scaled = round(percent * scale, 6)  # without the float's own error, which could take it just below a half
        return min(100.0, floor(scaled + 0.5) / scale)


@dataclass(frozen=True, slots=True, kw_only=True)
class Sla:
    """A contract. Its ``credits`` are in order, from the highest uptime to the lowest."""

    name: str
    target: float
    credits: tuple[CreditTier, ...] = ()
    max_credit: float | None = None
    """In the unit of the credits."""
    every: SlaUnit = "month"
    send: Sending = "manually"
    counting: Counting = Counting()
    time_zone: str | None = None
    """None means that of the reports."""
    combined: bool = False
    """True if all of a customer's services have one uptime, one verdict and one credit together."""

    def credit(self, downtime_seconds: float, period_seconds: float) -> float:
        """Return the credit for some downtime. Exactly the time that a tier allows does not earn its credit.

        :mod:`cfa.reports.rendering.workbook_summary` has the same rule as a formula.
        """
        earned = [tier for tier in self.credits if downtime_seconds > allowed_seconds(tier.below, period_seconds)]
        credit = max((tier.credit(downtime_seconds / period_seconds) for tier in earned), default=0.0)
        return credit if self.max_credit is None else min(credit, self.max_credit)


@dataclass(frozen=True, slots=True, kw_only=True)
class Customer:
    """A customer, whose contract counts from the start of the day ``since`` to the end of the day ``until``.

    ``page`` names an entry of ``status_pages``. Without it, the alarm engine generates a page.
    """

    name: str
    title: str
    sla: Sla
    services: tuple[str, ...]
    to: tuple[str, ...] = ()
    since: dt.date | None = None
    page: str | None = None
    until: dt.date | None = None

    @property
    def covered(self) -> list[ServiceOrPart]:
        """The services and parts that the contract covers."""
        return list(map(parse_name, self.services))

    @property
    def is_combined(self) -> bool:
        """True if several services or parts have one verdict and one credit. A single one needs no combining."""
        return self.sla.combined and len(self.services) > 1


def are_in_days(tiers: Iterable[CreditTier]) -> bool:
    """Return whether credits are days of service, and not percentages of the fee."""
    return any(tier.days for tier in tiers)


def allowed_seconds(uptime: float, period_seconds: float) -> float:
    """Return the downtime that leaves this uptime. It is rounded, because 1 − 0.999 is not quite 0.001 as a float."""
    return round((1.0 - uptime) * period_seconds, 6)
