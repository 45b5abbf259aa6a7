"""Mark the lines that may have failed, before they are judged, so that only they need their route read (pure)."""

from math import inf
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from collector.config.selector import Alternatives, match_any, parse_alternatives
from collector.logs.lines.columns import ParsedLines
from collector.logs.lines.log_format import FLAGS, METHOD, STATUS
from collector.logs.meanings import common_status
from collector.logs.verdicts import FAILURES, verdict_of

SAMPLED_EVERY = 199
"""One in so many of the other lines is marked too, to show which routes succeed."""


class PossibleFailures(NamedTuple):
    """The settings of a log that can make a request fail."""

    bad: str | tuple[str, ...] | None
    fails_after_seconds: float | None

    def among(self, lines: ParsedLines) -> NDArray[np.bool_]:
        """Mark every line that :class:`~collector.logs.judging.Judge` may count as failed, and a few others."""
        # Each distinct combination of these fields is judged once. ``indexes`` has each line's combination.
        combinations, indexes = lines.combinations((STATUS, FLAGS, METHOD))
        statuses = [common_status(*values) for values in combinations]
        bad = self._bad_statuses()
        may_fail = [verdict_of(status) in FAILURES or match_any(bad, {STATUS: status}) for status in statuses]
        is_marked: NDArray[np.bool_] = np.array(may_fail)[indexes]
        if lines.conventions.routing:  # a proxy that drops the routes of a dead service answers its requests with 404
            is_marked |= np.array([status == "404" for status in statuses])[indexes]
        is_marked |= lines.seconds >= (self.fails_after_seconds or inf)
        is_marked[::SAMPLED_EVERY] = True
        return is_marked

    def _bad_statuses(self) -> Alternatives:
        """Return ``bad`` without its conditions on other fields."""
        entries = parse_alternatives(self.bad)
        return tuple(tuple(matcher for matcher in entry if matcher.label == STATUS) for entry in entries)
