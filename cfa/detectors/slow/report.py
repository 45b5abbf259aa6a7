"""Define what the detector for slow responses tells a service's alert (pure)."""

from typing import Literal

import msgspec

from fivenines_core.wire.incident import FailureExample
from fivenines_core.wire.marks import Timestamp

type TimingSource = Literal["checks", "servers", "clients"]

SLOW = "slow_responses"
"""The reason of a ticket for an objective that has been clearly missed for a minute."""
SLOW_DAY = "slow_day"
"""The reason of a ticket for the slow responses of a day."""
MOSTLY_SLOW = "evidence_and_sustained_failure"
"""The reason of a page for slow requests, or for half of the probes."""
BUDGET_AT_RISK = "evidence_and_budget_at_risk"
"""The reason of a page for fewer slow probes."""


class Counts(msgspec.Struct, array_like=True, frozen=True):
    """The successful responses of a time, and how many of them were slow."""

    since: Timestamp
    until: Timestamp
    total: int
    slow: int

    @property
    def share(self) -> float:
        """The share of slow responses."""
        return self.slow / max(1, self.total)

    @property
    def seconds(self) -> float:
        """The length of the time."""
        return self.until - self.since

    def __add__(self, other: Counts) -> Counts:
        since = min(self.since, other.since)
        return Counts(since, max(self.until, other.until), self.total + other.total, self.slow + other.slow)


class Finding(msgspec.Struct):
    """A source's missed objective."""

    reason: str
    found_at: Timestamp
    counts: Counts
    """The responses since it began, or since it last got worse."""
    first_share: float
    """The share of slow responses at that time."""
    latest: Counts
    """The latest tick that was slow."""
    calm: Counts | None = None
    """The responses since it was last slow, which are the evidence for its end."""

    @property
    def pages(self) -> bool:
        """True if it deserves a page, and not just a ticket."""
        return self.reason in (MOSTLY_SLOW, BUDGET_AT_RISK)


class Where(msgspec.Struct, frozen=True):
    """The places in which a service is slow. ``parts`` are the slow tenants or routes, the worst first."""

    zone: str = ""
    version: str = ""
    parts: tuple[str, ...] = ()
    is_limited_to_parts: bool = False
    examples: tuple[FailureExample, ...] = ()
    """The slowest checks and parts, each with its typical latency."""


class SlowReport(msgspec.Struct, frozen=True):
    """A service's worst finding, and all ``sources`` that have one."""

    finding: Finding
    limit_ms: float
    sources: tuple[TimingSource, ...]
    where: Where
