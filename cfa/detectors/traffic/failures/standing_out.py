"""Tell the parts that fail by themselves from those that only fail like the rest of their service (pure).

The *candidates* are the failing parts that are being judged, and the *bystanders* are the other parts of the whole.
"""

from math import log
from typing import NamedTuple

import numpy as np

from cfa.detectors.traffic.model.count_table import Array, CountTable, RequestSums
from cfa.detectors.traffic.model.thresholds import STANDING_OUT_EVIDENCE
from cfa.statistics.shares import evidence_of_difference, is_clearly_worse, share_of

FEW_PARTS = 3


class Comparison(NamedTuple):
    """For each candidate, whether it stands out, and the failed share of the parts that it was compared with."""

    stands_out: Array
    of_others: Array


class Candidates:
    """The parts in the ``columns`` of a table, which fail. ``in_whole`` marks those that make up the whole."""

    def __init__(self, table: CountTable, columns: Array, in_whole: Array) -> None:
        self._table = table
        self._own = table.select(columns)
        self._evidence = STANDING_OUT_EVIDENCE + log(len(in_whole))
        self._is_bystander = in_whole.copy()
        self._is_bystander[columns] = False
        whole = table.together(in_whole).as_column()
        # This has a column for each candidate: the whole, less that candidate's own requests if they are in it.
        self._all_others = whole._replace(
            requests=whole.requests - self._own.requests * in_whole[columns],
            failed=whole.failed - self._own.failed * in_whole[columns],
        )

    def compare(self, since: Array, until: float) -> Comparison:
        """Compare each candidate with the other parts, from its own time in ``since`` on."""
        fractions = self._table.fractions(since[:, None], until).T
        own, others = self._sums(self._all_others, fractions)
        stands_out = self._is_worse(own, others)
        if not self._are_few(since.min(), until):
            return Comparison(stands_out, others.share)
        # If two of three tenants are down, neither is much worse than the other two together.
        _, bystanders = self._sums(self._table.together(self._is_bystander).as_column(), fractions)
        is_worse = self._is_worse(own, bystanders)
        of_others = np.where(is_worse, np.asarray(bystanders.share), np.asarray(others.share))
        return Comparison(stands_out | is_worse, of_others)

    def were_spared(self, since: float, until: Array) -> Array:
        """Return whether each candidate did clearly better than the other parts, up to its own time in ``until``."""
        own, others = self._sums(self._all_others, self._table.fractions(since, until[:, None]).T)
        return self._is_worse(others, own)

    def _are_few(self, since: float, until: float) -> bool:
        """Return whether the candidates are a minority. An outage that spares only a few routes is a general one."""
        sums = self._table.between(since, until)
        is_working = self._is_bystander & (sums.requests > 0) & (sums.failed == 0)
        return bool(self._own.requests.shape[1] <= max(FEW_PARTS, is_working.sum()))

    def _sums(self, others: CountTable, fractions: Array) -> tuple[RequestSums, RequestSums]:
        """Return each candidate's sums, and those of the other parts with which it is compared.

        ``fractions`` says for each count (row) and candidate (column) how much of the count lies in the compared time.
        The others' share is the mean of their counts' shares, weighted by the candidate's requests in each count.

        A tenant that is active only during an outage would otherwise seem to be hit harder than the others.
        """
        own_requests = fractions * self._own.requests
        own = RequestSums(own_requests.sum(axis=0), (fractions * self._own.failed).sum(axis=0))
        overall = RequestSums((fractions * others.requests).sum(axis=0), (fractions * others.failed).sum(axis=0))
        shares = np.where(others.requests > 0, share_of(others.failed, others.requests), overall.share)
        share = share_of((own_requests * shares).sum(axis=0), own.requests)
        return own, RequestSums(overall.requests, share * overall.requests)

    def _is_worse(self, sums: RequestSums, other: RequestSums) -> Array:
        evidence = evidence_of_difference(sums.share, sums.requests, other.share, other.requests)
        is_worse: Array = is_clearly_worse(sums.share, other.share) & (evidence >= self._evidence)
        return is_worse
