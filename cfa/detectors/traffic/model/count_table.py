"""Sum a source's counts over any time, for many parts at once or for one series (pure).

Each count is taken to be spread evenly over the time that it covers.
"""

from collections.abc import Callable, Collection, Mapping
from math import inf
from typing import Any, NamedTuple

import msgspec
import numpy as np
from numpy.typing import NDArray

from cfa.statistics.shares import Numbers, share_of
from fivenines_core.model.spans import Span

type Array = NDArray[Any]


class RequestSums(NamedTuple):
    """Requests, and those of them that failed."""

    requests: Numbers = 0.0
    failed: Numbers = 0.0

    @property
    def share(self) -> Numbers:
        """The share that failed."""
        return share_of(self.failed, self.requests)


class Origin(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """Where a count comes from. Old counts are joined, and then have none of this."""

    writer: str = ""
    zone: str = ""
    version: str = ""
    client: str = ""
    """The caller that has counted it, of which the writer may be one replica."""
    was_answered: bool = False
    """True if a client's failed requests are known to have reached the service, so that the client is not to blame."""


class CountTable(NamedTuple):
    """Counts, with one row for each, in the order of their ends.

    The numbers have a column for each part. In the table of a single series, they have no columns. ``refused`` are
    those of the ``requests`` that got a 4xx status, which servers' counters take for successes.
    """

    since: Array
    until: Array
    requests: Array
    failed: Array
    refused: Array
    origin: Array
    """Each row's index in ``origins``."""
    origins: tuple[Origin, ...]

    @classmethod
    def of_one_count(cls, span: Span, sums: RequestSums) -> CountTable:
        """Return the table of a single series with just these requests."""
        since, until, requests, failed, refused = (np.array([number], float) for number in (*span, *sums, 0.0))
        return cls(since, until, requests, failed, refused, origin=np.zeros(1, int), origins=(Origin(),))

    def _with_numbers(self, change: Callable[[Array], Array]) -> CountTable:
        numbers = change(self.requests), change(self.failed), change(self.refused)
        return CountTable(self.since, self.until, *numbers, self.origin, self.origins)

    def select(self, columns: int | Array) -> CountTable:
        """Return the table of one part, or of several."""
        return self._with_numbers(lambda numbers: numbers[:, columns])

    def together(self, is_included: Array | bool = True) -> CountTable:
        """Return the table of some parts as a single series."""
        weights = np.broadcast_to(is_included, self.requests.shape[1]).astype(self.requests.dtype)
        # This sums each row (r) over the included parts (p).
        return self._with_numbers(lambda numbers: np.einsum("rp,p", numbers, weights).astype(float))

    def as_column(self) -> CountTable:
        """Return the table of a single series in the form of one with several parts."""
        return self._with_numbers(lambda numbers: numbers[:, None])

    def rows(self, index: Array | slice) -> CountTable:
        """Return the table with only some of its counts."""
        numbers = self.requests[index], self.failed[index], self.refused[index]
        return CountTable(self.since[index], self.until[index], *numbers, self.origin[index], self.origins)

    def of_origins(self, value_of: Callable[[Origin], Any]) -> Array:
        """Return for each row a value of its origin."""
        values: Array = np.array([value_of(origin) for origin in self.origins])[self.origin]
        return values

    def aligned(self, end: float, awaited: Mapping[str, float]) -> CountTable:
        """Return the table with the counts of each ``awaited`` writer moved later, so that they reach to ``end``.

        ``awaited`` gives the end of the latest count of each writer whose next delivery is still to come. For example,
        a buffered log that is 40 seconds behind is moved by 40 seconds, or it would be missing from that time.
        """
        if min(awaited.values(), default=inf) >= end:
            return self
        seconds = self.of_origins(lambda origin: max(0.0, end - awaited.get(origin.writer, inf)))
        return self._replace(since=self.since + seconds, until=self.until + seconds)

    def span_of(self, row: int) -> Span:
        """Return the time that a count covers."""
        return float(self.since[row]), float(self.until[row])

    def fractions(self, start: Numbers, end: Numbers) -> Array:
        """Return how much of each count lies in a time. Given columns of starts or ends, return a row for each time."""
        overlap = np.minimum(self.until, end) - np.maximum(self.since, start)
        fractions: Array = np.maximum(overlap, 0.0) / (self.until - self.since)
        return fractions

    def between(self, start: float, end: float) -> RequestSums:
        """Return the sums of a time."""
        fractions = self.fractions(start, end)
        if self.requests.ndim == 1:  # this is the quickest form, and runs a dozen times for each failing part
            return RequestSums(float(fractions.dot(self.requests)), float(fractions.dot(self.failed)))
        # Each row (r) is weighted by its fraction, and the rows are summed.
        # A matrix product would start a pool of threads, which costs more than it saves.
        return RequestSums(np.einsum("r,r...", fractions, self.requests), np.einsum("r,r...", fractions, self.failed))

    def good_between(self, start: float, end: float) -> Numbers:
        """Return the requests of a time that were neither failed nor refused."""
        return self.served_between(start, end) - self.between(start, end).failed

    def served_between(self, start: float, end: float) -> Numbers:
        """Return the requests of a time that were not refused: the good ones and the failed ones."""
        fractions = self.fractions(start, end)
        return np.einsum("r,r...", fractions, self.requests) - np.einsum("r,r...", fractions, self.refused)

    def total(self) -> RequestSums:
        """Return the sums of a single series."""
        return RequestSums(float(self.requests.sum()), float(self.failed.sum()))

    def sums_by(self, name_of: Callable[[Origin], str], span: Span = (-inf, inf)) -> dict[str, RequestSums]:
        """Return the sums of a single series for each writer, zone or other name that has requests in a time."""
        fractions = self.fractions(*span)
        requests = np.bincount(self.origin, fractions * self.requests).tolist()
        failed = np.bincount(self.origin, fractions * self.failed).tolist()
        by_name: dict[str, RequestSums] = {}
        for origin, own_requests, own_failed in zip(self.origins, requests, failed, strict=False):
            if own_requests:
                earlier = by_name.get(name_of(origin), RequestSums())
                by_name[name_of(origin)] = RequestSums(earlier.requests + own_requests, earlier.failed + own_failed)
        return by_name


def writer_of(origin: Origin) -> str:
    """Return the writer of a count."""
    return origin.writer


def sum_of(several: Collection[RequestSums]) -> RequestSums:
    """Return the sum of some sums."""
    return RequestSums(sum(each.requests for each in several), sum(each.failed for each in several))
