"""Answers that come later than promised: a fault of its own, with its own objective, which moves no availability (pure).

Canaries measure them, and so do customers' programs and servers that tell how long requests took.
"""

from collections.abc import Mapping

from cfa.config.slow import SlowObjective
from cfa.detectors.counters.alert import Case
from cfa.detectors.counters.counters import ALONE, Counters
from cfa.detectors.counters.describe import Word
from cfa.incidents.triage import Triage
from cfa.statistics.objective import Objective
from fivenines_core.wire.series import LATENCY_BOUNDS_MS, FeedEntry


class SlowAnswers(Counters):
    """Answers within the limit of their table or service are good here, later ones bad; what failed counts for nothing."""

    def __init__(
        self, region: str, slow: Mapping[str, SlowObjective], false_pages_per_year: float, triage: Triage
    ) -> None:
        objectives = {table: one.objective for table, one in slow.items()}
        super().__init__((region, Objective(max(objectives.values()), objectives), false_pages_per_year, None), triage)
        self._slow = slow

    def _limit(self, table: str) -> float | None:
        """A part of a service keeps the service's."""
        own = self._slow.get(table) or self._slow.get(table.partition("/")[0])
        return None if own is None else own.limit_ms

    def take(self, entry: FeedEntry) -> None:
        """Counts what one witness measured."""
        for reading in entry.readings:
            limit = self._limit(reading.series.table)
            if limit is not None and reading.latency and self._is_new(reading.series):
                within = sum(reading.latency[: LATENCY_BOUNDS_MS.index(limit) + 1])
                self._count(reading, entry.received_at, (within, sum(reading.latency) - within, 0))

    def _word(self, case: Case) -> Word:
        known, table = self._known(case), self.fleet.roster.tables[int(case.rows[0]) // 2]
        hosts = tuple(sorted({**known.trusted, **known.customers}))
        return Word(
            hosts=hosts, finding="slow", ticket=ALONE if known.is_one_customer else "", limit_ms=self._limit(table)
        )
