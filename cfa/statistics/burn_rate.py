"""The classic multi-window burn-rate rules, beside the detector for those who want them (pure).

A rule is met while the budget burns at least so many times faster than allowed over its long *and* its short window.
Nothing observed in a window is unknown, and meets no rule. What they cost in false pages: ``docs/internals/alarms.md``.
"""

from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from cfa.config.burn_rates import Rule
from cfa.statistics.windows import BAD, GOOD, Windows


def severities(windows: Windows, allowed: NDArray[np.float64], rules: Sequence[Rule]) -> NDArray[np.int8]:
    """Of every node × side: 2 where a page rule is met, 1 for a ticket rule, else 0."""
    found = np.zeros((len(allowed), 2), np.int8)
    for rule in rules:
        met = _burns(windows, allowed, rule.long_seconds, rule.burn_rate)
        met &= _burns(windows, allowed, rule.short_seconds, rule.burn_rate)
        found[met] = np.maximum(found[met], 2 if rule.severity == "page" else 1)
    return found


def _burns(windows: Windows, allowed: NDArray[np.float64], seconds: int, factor: float) -> NDArray[np.bool_]:
    counts = windows.over(seconds)[: len(allowed)]
    bad, valid = counts[:, :, BAD], counts[:, :, GOOD] + counts[:, :, BAD]
    return np.asarray((valid > 0) & (bad >= factor * allowed[:, None] * valid) & (bad > 0))
