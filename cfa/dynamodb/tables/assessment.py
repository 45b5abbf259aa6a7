"""Compare every table's failures with its objective, in each rolling window from 5 minutes to 30 days (pure).

Each row (a table's reads or writes) gets a burn rate and a verdict for each window. For example, if the objective
allows a failure ratio (p0) of 0.1 % and 0.5 % fail, the burn rate is 5.

This runs every ten seconds, vectorized in chunks that fit the CPU cache. The results serve the API and metrics, and
rank the tables of an incident.
"""

from math import log
from typing import Any

import numpy as np
from numpy.typing import NDArray

from cfa.config.policy import VERDICT_ALPHA
from cfa.dynamodb.statistics.count_evidence import Rows
from cfa.dynamodb.tables.policy import SEGMENTS
from cfa.dynamodb.tables.rings import SegmentedWindows
from cfa.statistics.beta import log_factorial
from cfa.statistics.objective import Verdict
from cfa.statistics.windows import BAD, GOOD, Counts
from fivenines_core.wire.arrays import Floats

CHUNK = 16_384
VERDICTS: tuple[Verdict, ...] = (
    Verdict.UNOBSERVED,
    Verdict.NOT_ENOUGH_EVIDENCE,
    Verdict.OK,
    Verdict.BREACH,
)
"""The verdicts by numeric code; 0, the arrays' initial value, is unobserved."""
_UNOBSERVED, _NOT_ENOUGH, _OK, _BREACH = range(len(VERDICTS))


class WindowAssessment:
    """The arrays ``burn[window, row]`` and ``verdict[window, row]``, as of the last :meth:`recompute`.

    ``burn`` is the burn rate (a multiple of the allowed rate), or NaN if nothing was observed.
    """

    def __init__(self) -> None:
        self.burn: NDArray[np.float32] = np.zeros((len(SEGMENTS), 0), np.float32)
        self.verdict: NDArray[np.uint8] = np.zeros((len(SEGMENTS), 0), np.uint8)
        self.verdict_counts: NDArray[np.int64] = np.zeros((len(SEGMENTS), len(VERDICTS)), np.int64)

    def recompute(self, windows: SegmentedWindows, rows: int, level: NDArray[np.uint16], allowed: Floats) -> None:
        """Recompute all burn rates and verdicts; ``allowed[level[row]]`` is a row's allowed failure ratio."""
        if self.burn.shape[1] < rows:
            self.burn = np.zeros((len(SEGMENTS), windows.capacity), np.float32)
            self.verdict = np.zeros((len(SEGMENTS), windows.capacity), np.uint8)
        self.verdict_counts[:] = 0
        for begin in range(0, rows, CHUNK):
            chunk = slice(begin, min(begin + CHUNK, rows))
            p0 = allowed[level[chunk]] if len(allowed) > 1 else float(allowed[0])
            self._recompute_chunk(windows.sums[GOOD][:, chunk], windows.sums[BAD][:, chunk], p0, chunk)

    def _recompute_chunk(self, good: Counts, bad: Counts, p0: Floats | float, chunk: slice) -> None:
        """Apply :func:`cfa.statistics.objective.verdict` to the rows in ``chunk``.

        ``good[w]`` and ``bad[w]`` hold only what window ``w`` has beyond the next shorter one, so the loop keeps
        running totals: ``valid`` of all requests, and ``failed`` of the bad ones.

        A row within its allowance is OK, if it has enough requests. A row over its allowance is in breach if that
        cannot be chance. Every other row with requests has not enough evidence.
        """
        # With this many requests, a row that fails at the allowed ratio has an even chance of showing a failure.
        requests_for_ok = log(2) / p0
        valid = np.zeros(good.shape[1], np.int64)
        failed = np.zeros(good.shape[1], np.int64)
        any_bad = False
        for w in range(len(SEGMENTS)):
            valid += good[w]
            if bad[w].any():
                any_bad = True
                failed += bad[w]
                valid += bad[w]
            verdict, burn = self.verdict[w, chunk], self.burn[w, chunk]  # views, which are written in place
            observed = valid > 0
            # Adding the two masks gives the verdict's code: 0 is unobserved, 1 is not enough evidence, and 2 is OK.
            verdict[:] = observed
            verdict += valid >= requests_for_ok
            if any_bad:
                allowance = valid * p0
                np.divide(failed, allowance, out=burn, casting="same_kind", where=observed)
                certain = (burn >= CERTAIN_BURN) & (failed >= CERTAIN_FAILURES)
                np.copyto(verdict, _BREACH, where=certain)
                over = np.flatnonzero((failed > allowance) & ~certain)
                if len(over):
                    allowed_ratio = p0[over] if isinstance(p0, np.ndarray) else np.full(len(over), p0)
                    are_breached = is_breach(failed[over], valid[over], allowed_ratio)
                    verdict[over] = np.where(are_breached, _BREACH, _NOT_ENOUGH)
            else:
                burn[:] = 0
            if not observed.all():
                burn[~observed] = np.nan
            self.verdict_counts[w] += np.bincount(verdict, minlength=len(VERDICTS))


def is_breach(failures: Counts, attempts: Counts, allowed: Floats) -> NDArray[np.bool_]:
    """Return a mask of the rows whose failures are too many to be chance.

    Pass only rows that have more failures than their objective allows.

    The binomial tail is the probability that a row which just meets its objective has at least this many failures
    (:func:`cfa.statistics.objective.binomial_tail`). A row is in breach if the tail is at most ``VERDICT_ALPHA``.

    The tail is expensive to compute, so a cheaper upper bound on it is tried first. This is Chernoff's bound,
    exp(−n·KL), where KL is the Kullback–Leibler divergence. The tail itself is computed only where the bound is
    inconclusive.
    """
    limit = -log(VERDICT_ALPHA)
    ratio = failures / attempts
    with np.errstate(divide="ignore", invalid="ignore"):
        of_successes = np.where(failures < attempts, (attempts - failures) * np.log((1 - ratio) / (1 - allowed)), 0.0)
    nats = failures * np.log(ratio / allowed) + of_successes  # n·KL
    breached: NDArray[np.bool_] = nats >= limit
    close = np.flatnonzero(~breached & (nats >= limit - CHERNOFF_MARGIN_NATS))
    if len(close):
        breached[close] = _log_tail(failures[close], attempts[close], allowed[close]) <= -limit
    return breached


CERTAIN_BURN, CERTAIN_FAILURES = 7.5, 10
"""Limits above which a breach is certain without computing a logarithm.

For f failures at burn rate b, n·KL ≥ f·(ln b − 1). At these limits that is at least f > ln(1 / ``VERDICT_ALPHA``) =
9.2.
"""

CHERNOFF_MARGIN_NATS = 12.0
"""The margin within which the tail is computed; Chernoff's bound is off by at most about ln √(2πn) where it matters."""


def _log_tail(failures: Counts, attempts: Counts, allowed: Floats) -> Floats:
    """Return the logarithm of :func:`cfa.statistics.objective.binomial_tail`, vectorized.

    ``first`` is the log probability of exactly ``failures``. Each further term of the tail is at most ``ratio`` times
    the one before, so a geometric series bounds their sum. If the terms do not shrink, the tail counts as 1.
    """
    f, n = failures.astype(np.float64), attempts.astype(np.float64)
    choose = log_factorial(n) - log_factorial(f) - log_factorial(n - f)
    first: Floats = choose + f * np.log(allowed) + (n - f) * np.log1p(-allowed)
    ratio = (n - f) / (f + 1) * allowed / (1 - allowed)
    return np.where(ratio < 1, first - np.log1p(-np.minimum(ratio, 1 - 1e-12)), 0.0)


def top_rows(values: NDArray[Any], k: int) -> Rows:
    """Return the ``k`` rows with the highest values, highest first, omitting zeros and NaN."""
    values = np.nan_to_num(values, nan=0.0)
    k = min(k, len(values))
    if not k:
        return np.empty(0, np.int64)
    top = np.argpartition(-values, k - 1)[:k]
    top = top[values[top] > 0]
    return np.asarray(top[np.lexsort((top, -values[top]))], np.int64)
