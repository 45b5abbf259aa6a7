"""Decide which scrapes of one source are tallied for leads (pure).

A quiet source is always tallied. To save CPU, a busy one is tallied once a minute, and while its failures are unusual.
That holds for all its servers at once, since a failing server stands out only against healthy ones.
"""

from collections.abc import Mapping
from math import exp, inf

from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.series import PartReadings

BUSY_REQUESTS_PER_SECOND = 200
USUAL_SECONDS = 600
"""The usual rate of requests and the usual share of failures are averages over about this long."""
USUAL_SHARE_MAX = 0.005
"""This limit on the usual share keeps a long outage from becoming usual."""
ALERT_SECONDS = 60
"""Everything is tallied for this long after unusual failures."""
_WHOLE = "whole"


class _Excess:
    """Keeps for each part, or for the whole, a running sum of its failures beyond ``factor`` times the usual share.

    Failures raise the sum up to ``limit``, and good requests lower it. A quiet part has too few failures in a single
    scrape to stand out, so they are added up over several.
    """

    def __init__(self, factor: int, limit: int) -> None:
        self._factor = factor
        self._limit = limit
        self._sums: dict[str, float] = {}

    def add(self, good: Mapping[str, int], failed: Mapping[str, int], usual_share: float) -> bool:
        """Take in a count, and return whether its failures bring a sum to the limit."""
        allowed_share = self._factor * usual_share
        for name in {*self._sums, *failed}:
            excess = self._sums.pop(name, 0.0) + failed.get(name, 0) - allowed_share * good.get(name, 0)
            if excess > 0:
                self._sums[name] = min(excess, self._limit)
        return any(self._sums.get(name) == self._limit for name in failed)


class LeadSchedule:
    """Follows the counts of all servers of a source."""

    def __init__(self) -> None:
        self._requests = 0.0
        self._failures = 0.0
        """In these two sums, older counts fade, so that they hold about the last ``USUAL_SECONDS``."""
        self._noted_at = 0.0
        self._of_whole = _Excess(factor=2, limit=10)
        self._of_parts = _Excess(factor=10, limit=5)  # of thousands of parts, some are always unlucky
        self._unusual_at = -inf

    def note(self, parts: PartReadings, now: float) -> None:
        """Take in how busy the source is, and whether its requests fail. The time is monotonic."""
        good = parts.counts.get(Outcome.SUCCESS, {})
        failed = parts.counts.get(Outcome.SERVER_FAULT, {})
        all_good = sum(good.values())
        all_failed = sum(failed.values())
        weight = exp((self._noted_at - now) / USUAL_SECONDS)
        self._noted_at = now
        self._requests = weight * self._requests + all_good + all_failed
        self._failures = weight * self._failures + all_failed
        usual_share = min(self._failures / max(1.0, self._requests), USUAL_SHARE_MAX)
        is_whole_unusual = self._of_whole.add({_WHOLE: all_good}, {_WHOLE: all_failed}, usual_share)
        is_part_unusual = self._of_parts.add(good, failed, usual_share)
        if is_whole_unusual or is_part_unusual:
            self._unusual_at = now

    def is_due(self, parts: PartReadings, now: float) -> bool:
        """Return whether the requests of a count are to be tallied."""
        is_busy = self._requests > BUSY_REQUESTS_PER_SECOND * USUAL_SECONDS
        begins_a_minute = parts.at % 60 < parts.covered_seconds
        return not is_busy or begins_a_minute or now - self._unusual_at < ALERT_SECONDS
