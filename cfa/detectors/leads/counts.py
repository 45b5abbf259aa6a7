"""Compare the failed shares of two groups of requests (pure)."""

from collections.abc import Iterable
from math import log
from typing import NamedTuple

WORSE_FACTOR = 2
FEWER_SUCCESSES_FACTOR = 10
"""A group is worse if twice the share of its requests fail, or only a tenth of the share succeed."""
CLEAR_EVIDENCE = 7.5
"""Two groups that are alike differ by so much about once in 10,000 comparisons."""


class GroupCounts(NamedTuple):
    """The requests of a group."""

    good: int = 0
    failed: int = 0

    @property
    def requests(self) -> int:
        """All of them."""
        return self.good + self.failed

    @property
    def share(self) -> float:
        """The share that has failed."""
        return self.failed / max(1, self.requests)

    def without(self, some: GroupCounts) -> GroupCounts:
        """Return the other requests."""
        return GroupCounts(self.good - some.good, self.failed - some.failed)

    def is_clearly_worse_than(self, others: GroupCounts) -> bool:
        """Return whether the difference is both large and beyond chance."""
        fails_more = self.share >= WORSE_FACTOR * others.share
        succeeds_less = FEWER_SUCCESSES_FACTOR * (1 - self.share) <= 1 - others.share
        return (fails_more or succeeds_less) and evidence([self, others]) >= CLEAR_EVIDENCE


def summed(groups: Iterable[GroupCounts]) -> GroupCounts:
    """Return several groups as one."""
    return GroupCounts(*map(sum, zip(*groups, strict=True)))


def evidence(groups: list[GroupCounts]) -> float:
    """Return the logarithm of how much likelier the counts are if each group has a failed share of its own."""
    return sum(map(_log_likelihood, groups)) - _log_likelihood(summed(groups))


def _log_likelihood(group: GroupCounts) -> float:
    return sum(count * log(count / group.requests) for count in group if count)
