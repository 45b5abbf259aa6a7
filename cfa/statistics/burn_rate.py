"""Evaluate the classic multi-window burn-rate rules, an optional extra way to raise an alarm (pure).

The burn rate is the failure ratio divided by the ratio that the objective allows. A rule is met while the burn rate
reaches the rule's limit over both its long and its short window. A window without observations meets no rule.
``docs/reference/slo.md`` describes the cost of these rules in false pages.
"""

from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from cfa.config.burn_rates import Rule
from cfa.statistics.windows import BAD, GOOD, RollingWindows


def burn_rate_severities(
    windows: RollingWindows, allowed: NDArray[np.float64], rules: Sequence[Rule]
) -> NDArray[np.int8]:
    """Return 2 where a page rule is met, 1 where only a ticket rule is, and 0 elsewhere.

    The result has a row for each scope (such as a zone or a check) and a column each for reads and writes.
    ``allowed`` holds each scope's allowed failure ratio.
    """
    levels = np.zeros((len(allowed), 2), np.int8)
    for rule in rules:
        met = _exceeds_burn_rate(windows, allowed, rule.long_seconds, rule.burn_rate)
        met &= _exceeds_burn_rate(windows, allowed, rule.short_seconds, rule.burn_rate)
        levels[met] = np.maximum(levels[met], 2 if rule.severity == "page" else 1)
    return levels


def _exceeds_burn_rate(
    windows: RollingWindows, allowed: NDArray[np.float64], seconds: int, factor: float
) -> NDArray[np.bool_]:
    counts = windows.counts_over(seconds)[: len(allowed)]
    bad, valid = counts[:, :, BAD], counts[:, :, GOOD] + counts[:, :, BAD]
    return np.asarray((valid > 0) & (bad >= factor * allowed[:, None] * valid) & (bad > 0))
