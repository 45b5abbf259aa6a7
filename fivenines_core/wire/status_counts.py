"""The statuses that a source's settings count as good, as failed, and not at all (pure)."""

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass

LISTED_MAX = 8
KEPT_MAX = 30
"""The most statuses of one outcome that are shown, and that are kept. A label may hold ever new error messages."""
MEANINGS = {"499": "the caller gave up"}


@dataclass(frozen=True, slots=True)
class StatusCounts:
    """The requests of each outcome by status, the commonest first, since the counting processes started."""

    good: dict[str, int]
    failed: dict[str, int]
    left_out: dict[str, int]

    @classmethod
    def summed(cls, several: Sequence[StatusCounts]) -> StatusCounts:
        """Add up the counts of several servers."""
        return cls(
            commonest_of(each.good for each in several),
            commonest_of(each.failed for each in several),
            commonest_of(each.left_out for each in several),
        )

    def listings(self, number: Callable[[int], str] = "{:,}".format) -> dict[str, str]:
        """Return each outcome's name and statuses, as people read them."""
        by_outcome = {"good": self.good, "failed": self.failed, "left out": self.left_out}
        return {outcome: _listing(counts, number) for outcome, counts in by_outcome.items()}

    def lines(self) -> list[str]:
        """Return one line for each outcome."""
        return [f"{outcome:<10}{listing}" for outcome, listing in self.listings().items()]


def commonest_of(several: Iterable[Mapping[str, int]]) -> dict[str, int]:
    """Add up counts by status, and return the commonest of those that have requests."""
    total = Counter[str]()
    for counts in several:
        total.update(counts)
    return {status: count for status, count in total.most_common(KEPT_MAX) if count > 0}


def _listing(counts: Mapping[str, int], number: Callable[[int], str]) -> str:
    items = []
    for status, count in list(counts.items())[:LISTED_MAX]:
        meaning = f": {MEANINGS[status]}" if status in MEANINGS else ""
        items.append(f"{status} ({number(count)}{meaning})")
    if len(counts) > LISTED_MAX:
        items.append("and rarer ones")
    return ", ".join(items) or "none"
