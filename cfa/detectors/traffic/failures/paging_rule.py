"""The paging rule: in which windows of time a series has enough failed requests, and a large enough share (pure).

A series has several *limits* in each window, and meets the rule if it reaches any of them beyond chance. Each third of
the window must show the failure, so that a single burst does not page. A *serious* share spends the error budget fast
enough to page, and an *unusual* share is several times the usual one.
:mod:`cfa.statistics.paging_limits` has the numbers.

Every array here has one row for each of the ``WINDOWS``, and one column for each series.
"""

from typing import NamedTuple

import numpy as np

from cfa.config.policy import SECONDS_PER_YEAR
from cfa.detectors.traffic.model.count_table import Array, CountTable, RequestSums
from cfa.detectors.traffic.model.thresholds import SUSPECT_FRACTION
from cfa.statistics.paging_limits import (
    DEAD_FAILURES,
    DEAD_SHARE,
    DOWN_SHARE,
    HOUR,
    LOWER_LIMIT_FACTOR,
    NEVER_USUAL_SHARE,
    SHORTEST,
    UNUSUAL_FACTOR,
    WINDOWS,
    serious_share,
)
from cfa.statistics.shares import Numbers, evidence_against, share_of

LEAST_FAILURES = SUSPECT_FRACTION * WINDOWS[SHORTEST].failures

# Each field of ``PagingWindow`` becomes a column with a row for each window, which broadcasts over the series.
_SECONDS, _FAILURES, _LEAST_PART_SHARE = np.array(WINDOWS).T[:, :, None]
_IS_HOUR = WINDOWS[HOUR].seconds == _SECONDS
_OUT_OF_REACH = 2.0
"""A share that no series can have."""
_MOSTLY_ONE = 0.5
"""A count is spread over its time, so a third of a window may hold a fraction of a failed request."""


class Policy(NamedTuple):
    """The settings by which a service's traffic is judged."""

    allowed: float
    """The share of requests that its objective allows to fail."""
    wait_seconds: float
    false_pages_per_year: float
    """The allowance of each series."""

    def is_beyond_chance(self, sums: RequestSums, tests_per_year: Numbers) -> Numbers:
        """Return whether a series that just meets its objective would have such sums too rarely to matter."""
        needed = np.log(tests_per_year / self.false_pages_per_year)
        return (sums.share > self.allowed) & (evidence_against(self.allowed, sums.share, sums.requests) >= needed)


class _Limit(NamedTuple):
    """One way to fail: so many ``failures``, which are this ``share`` of the requests of the series itself."""

    failures: Numbers
    share: Array


class Verdicts(NamedTuple):
    """The result of the paging rule for some series."""

    is_met: Array
    limit: Array
    """The lowest share at which each series can fail."""
    is_suspected: Array
    """Whether each series comes near the rule in the shortest window. This has no row for each window."""


class PagingRule:
    """The rule for the windows that end at ``end``. A usual share is NaN while it is unknown.

    ``everything`` has the requests of all parts together. The tables to be judged must have the same rows.
    """

    def __init__(self, policy: Policy, everything: CountTable, usual_of_service: float, end: float) -> None:
        self._policy = policy
        self._usual_of_service = usual_of_service
        starts_of_thirds = end - _SECONDS * np.array([3, 2, 1]) / 3
        ends_of_thirds = starts_of_thirds + _SECONDS / 3
        self._fractions = everything.fractions(starts_of_thirds[..., None], ends_of_thirds[..., None])
        self._all_requests = self._thirds(everything.as_column()).requests.sum(axis=1)

    def judge_whole(self, whole: CountTable) -> Verdicts:
        """Judge the service as a whole, which lacks the parts that fail by themselves or are otherwise left out."""
        thirds = self._thirds(whole.as_column())
        # Unlike for a part, this is not scaled by ``_factor``. A fault that hits everybody must not need a higher share
        # only because a large part is left out.
        serious = self._serious_shares(self._usual_of_service)
        return self._judge(thirds, self._limits_of_service(thirds, serious))

    def judge_parts(self, parts: CountTable, usual: Array) -> Verdicts:
        """Judge some parts. One whose failed requests alone are enough for the service fails too."""
        thirds = self._thirds(parts)
        unusual = UNUSUAL_FACTOR * np.nan_to_num(usual)
        # A part of which a third usually fails must still page when it dies.
        # So its limit is capped at ``DEAD_SHARE``, unless half of it usually fails.
        capped = np.where(usual >= DOWN_SHARE, unusual, np.minimum(unusual, DEAD_SHARE))
        lower = np.maximum(self._serious_shares(usual), _LEAST_PART_SHARE)
        # A part fails if it is down, or at the lower share if it has many more failed requests.
        limits = [
            _Limit(_FAILURES, np.maximum(np.full(_SECONDS.shape, DOWN_SHARE), unusual)),
            _Limit(LOWER_LIMIT_FACTOR * _FAILURES, np.maximum(lower, capped)),
        ]
        serious = self._factor(thirds) * self._serious_shares(self._usual_of_service)
        for limit in self._limits_of_service(thirds, serious):
            limits.append(_Limit(limit.failures, np.maximum(limit.share, capped)))
        return self._judge(thirds, limits)

    def _limits_of_service(self, thirds: RequestSums, serious: Array) -> list[_Limit]:
        """Return the service's limits. Like ``serious``, they are shares of the requests of the series itself."""
        factor = self._factor(thirds)
        unusual = min(UNUSUAL_FACTOR * np.nan_to_num(self._usual_of_service), NEVER_USUAL_SHARE)
        dead_share = np.where(_IS_HOUR, DEAD_SHARE, _OUT_OF_REACH)
        return [
            _Limit(_FAILURES, np.maximum(serious, factor * unusual)),
            # In the hour's window, a few failed requests are enough if nearly all fail, so a quiet service pages too.
            _Limit(DEAD_FAILURES, factor * dead_share),
        ]

    def _factor(self, thirds: RequestSums) -> Array:
        """Return the factor that turns a share of all requests into a share of those of one series.

        For a series that makes a fifth of the requests it is 5, so 1.6 % of all requests are 8 % of its own.
        """
        factor: Array = np.maximum(1.0, share_of(self._all_requests, thirds.requests.sum(axis=1)))
        return factor

    def _serious_shares(self, usual: Numbers) -> Array:
        # The hour's share is so low that many services always have it, and would page soon after the installation.
        # So while the usual share is unknown, the hour takes the higher share of the window before it.
        seconds = np.where(_IS_HOUR & np.isnan(usual), WINDOWS[HOUR - 1].seconds, _SECONDS)
        shares: Array = serious_share(self._policy.allowed, seconds)
        return shares

    def _thirds(self, table: CountTable) -> RequestSums:
        """Return the sums by window, by third of the window, and by series."""
        # The axes are window, third, row of the table, and series. Each row is weighted by its fraction in that third.
        requests = np.einsum("wtr,rs->wts", self._fractions, table.requests)
        failed = np.einsum("wtr,rs->wts", self._fractions, table.failed)
        return RequestSums(requests, failed)

    def _judge(self, thirds: RequestSums, limits: list[_Limit]) -> Verdicts:
        sums = RequestSums(thirds.requests.sum(axis=1), thirds.failed.sum(axis=1))
        share = sums.share
        failed = sums.failed.round()
        has_failed_in_each_third = thirds.failed.min(axis=1) >= _MOSTLY_ONE
        lowest_third = thirds.share.min(axis=1)

        is_met = np.zeros(share.shape, bool)
        is_suspected = np.zeros(share.shape, bool)
        for limit in limits:
            has_share = share >= limit.share
            has_lasted = has_failed_in_each_third & (lowest_third >= limit.share / 2)
            is_met |= has_share & has_lasted & (failed >= limit.failures)
            is_suspected |= has_share & (failed >= SUSPECT_FRACTION * limit.failures)

        thirds_per_year = 3 * SECONDS_PER_YEAR / _SECONDS
        is_beyond_chance = self._policy.is_beyond_chance(sums, len(WINDOWS) * thirds_per_year)
        return Verdicts(
            is_met=is_met & is_beyond_chance,
            limit=np.min([limit.share for limit in limits], axis=0),
            is_suspected=(is_suspected & is_beyond_chance)[SHORTEST],
        )
