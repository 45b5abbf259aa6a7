"""Work out from the ledger's counts which times the past of a service must leave alone (pure).

The setting ``past`` imports earlier counts from logs or Prometheus. The import skips the intervals that the same source
has counted, and the finished weeks and months that have a *verdict*: their objective was met or missed.
"""

import datetime as dt
from collections import defaultdict
from collections.abc import Iterator
from zoneinfo import ZoneInfo

import numpy as np

from collector.config import VerdictRule
from fivenines_core.model.resources import service_of_key
from fivenines_core.model.spans import Span, Stretch, clip, length, seconds_between, union
from fivenines_core.wire.categories import BAD, Level, Source
from fivenines_core.wire.counts import OUTCOMES
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.totals import TotalKey, Totals

WATCHED_FRACTION = 0.85
BUDGET_FRACTION = 0.5
"""A period is taken to have a verdict if this much of it was watched, or this much of its error budget was used.

The alarm engine needs nearly all of the period, or the whole budget. These limits are lower, since counts show both
only roughly.
"""
PROBE_SECONDS = 3_600
"""A check may run this rarely, and still watch all the time."""
_BAD_COLUMNS = [OUTCOMES.index(outcome) for outcome in BAD]


class StoredCounts:
    """The intervals in which the ledger has counts of one service."""

    def __init__(self, service: str) -> None:
        self._service = service
        self._starts: defaultdict[Source, set[int]] = defaultdict(set)
        self._downtime: defaultdict[TotalKey, list[Stretch]] = defaultdict(list)
        """The downtime of the checks and of each part, kept apart because each part has a verdict of its own."""

    def add(self, totals: Totals) -> None:
        """Take in totals by resource."""
        for key, rows in zip(totals.keys, totals.rows_by_key(), strict=False):
            if service_of_key(key) != self._service or key.level is Level.CONFIRM:
                continue
            of_key = totals.take(rows)
            self._starts[key.source].update(of_key.start.tolist())
            failed = of_key.counts[_BAD_COLUMNS].sum(axis=0)
            requests = of_key.counts[: len(OUTCOMES)].sum(axis=0)
            shares = failed / np.maximum(1, requests)
            for start, share in zip(of_key.start[shares > 0].tolist(), shares[shares > 0].tolist(), strict=True):
                self._downtime[key].append(Stretch(start, start + INTERVAL_SECONDS, share))

    def counted_by(self, source: Source) -> list[Span]:
        """Return the intervals that one source has counted."""
        return union((start, start + INTERVAL_SECONDS) for start in self._starts[source])

    def periods_with_verdict(self, rule: VerdictRule, now: float) -> list[Span]:
        """Return the finished weeks and months in which the objective has been met or missed."""
        probed = [(start, start + PROBE_SECONDS) for start in self._starts[Source.CANARY]]
        watched = union([*probed, *self.counted_by(Source.SERVER), *self.counted_by(Source.CUSTOMER)])
        if not watched:
            return []
        first_at, _ = watched[0]
        judged = []
        for start, end in set(_weeks_and_months(first_at, now, ZoneInfo(rule.time_zone))):
            is_watched = length(clip(watched, start, end)) >= WATCHED_FRACTION * (end - start)
            downtime = max((seconds_between(sorted(each), start, end) for each in self._downtime.values()), default=0.0)
            is_missed = downtime > BUDGET_FRACTION * (1 - rule.objective) * (end - start)
            if end <= now and (is_watched or is_missed):
                judged.append((start, end))
        return union(judged)


def _weeks_and_months(since: float, until: float, zone: ZoneInfo) -> Iterator[Span]:
    """Yield the week and the month of each day."""
    day = dt.datetime.fromtimestamp(since, zone).replace(hour=0, minute=0, second=0)
    while day.timestamp() < until:
        monday = day - dt.timedelta(days=day.weekday())
        yield monday.timestamp(), (monday + dt.timedelta(days=7)).timestamp()
        first = day.replace(day=1)
        next_first = (first + dt.timedelta(days=31)).replace(day=1)
        yield first.timestamp(), next_first.timestamp()
        day += dt.timedelta(days=1)
