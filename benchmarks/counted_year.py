"""How often the counters of a small stack that exactly meets its objective raise a ticket or a page in a year.

Twenty tables, four reads and four writes a second each. Requests fail by chance, one by one or in bursts, and once a week each table's
leader dies: then all its writes of 3 to 5 seconds fail. Both together are what the objective allows.

The detector goes through all failures. Wherever it comes near its threshold, :class:`cfa.dynamodb.tables.request_failures.RequestFailureDetector` lives through the time with
all gates, ten seconds by ten seconds, from five minutes before until nothing is open.
"""

from dataclasses import dataclass, field
from math import log

import numpy as np

from benchmarks.probe_streams import Chain, Ints
from cfa.config import CfaConfig
from cfa.dynamodb.statistics.count_evidence import BulkSequentialTest, log_threshold
from cfa.dynamodb.tables.table_index import VANTAGES
from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import IncidentEvent
from cfa.statistics.count_policy import TICK_SECONDS
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.series import FeedEntry, Reading, Series

BEGIN = 1_795_000_200
TABLES = 20
SERIES = [
    Series(source=Source.SERVER, host="router", zone="az1", operation=operation, resource=f"table-{n}")
    for n in range(TABLES)
    for operation in (OperationClass.STRONG_READ, OperationClass.WRITE)
]
RATES = np.full(2 * TABLES, 4)
"""Requests a second of each series: so few that a fail-over is just enough evidence, and a failure or two by chance soon after it a large share."""

SUMS = 2
"""The sums that are judged beside the series: all reads, and all writes."""

WEEK = 7 * 86_400
FAIL_OVER_SECONDS = (3.0, 5.0)
LEAD_TICKS = 30
"""The stack is joined so long before: the detector's shortest window."""
CALM_TICKS = 6
"""While nothing fails and nothing is open, so many ticks are one."""


@dataclass
class Stack:
    """So many weeks, each after a day without a failure; ``again``: the probability of a failure after a failure, None: as ever.

    :meth:`live` counts ``tickets`` and ``pages`` and keeps what was ``told``.
    """

    rng: np.random.Generator
    weeks: int = 52
    allowed: float = 1e-4
    again: float | None = None
    tickets: int = 0
    pages: int = 0
    told: list[IncidentEvent] = field(default_factory=list)

    def __post_init__(self) -> None:
        found = []
        for row, rate in enumerate(RATES.tolist()):
            ticks, counts = np.unique(self._failures(row, rate) // (rate * TICK_SECONDS), return_counts=True)
            found.append(np.stack([ticks, np.full(len(ticks), row), counts]))
        every = np.concatenate(found, axis=1)
        self.tick, self.row, self.bad = every[:, np.argsort(every[0], kind="stable")]

    def _failures(self, row: int, rate: int) -> Ints:
        """The numbers of a series' requests that fail."""
        requests = rate * WEEK * self.weeks
        if row % 2 == 0:
            return self._by_chance(requests, self.allowed)
        begins = (np.arange(self.weeks) + self.rng.uniform(0, 0.99, self.weeks)) * WEEK * rate
        lengths = self.rng.uniform(*FAIL_OVER_SECONDS, self.weeks) * rate
        lost = np.concatenate([np.arange(int(b), int(b + n)) for b, n in zip(begins, lengths, strict=True)])
        return np.union1d(lost, self._by_chance(requests, self.allowed - len(lost) / requests))

    def _by_chance(self, requests: int, share: float) -> Ints:
        chain = Chain.independent(share) if self.again is None else Chain(share=share, again=self.again)
        gaps = chain.gaps(self.rng, (int(requests * share * 1.1) + 1000,))
        found = np.cumsum(gaps + 1)
        return found[found < requests]

    def live(self) -> None:
        """All times in which anything might be found."""
        after = 0
        for tick in self.suspicious():
            if tick >= after:
                after = self._live(tick, max(after, tick - LEAD_TICKS))

    def suspicious(self) -> list[int]:
        """Ticks in which a row's evidence may be enough, be it only together with all others."""
        judged_rates = np.concatenate([RATES, RATES.reshape(-1, SUMS).sum(axis=0)])
        sides, sums = np.unique(self.tick * SUMS + self.row % SUMS, return_inverse=True)
        tick = np.concatenate([self.tick, sides // SUMS])
        row = np.concatenate([self.row, len(RATES) + sides % SUMS])
        bad = np.concatenate([self.bad, np.bincount(sums, self.bad).astype(np.int64)])
        # All weeks at once: the k-th failing tick of each row and week.
        place = tick * TICK_SECONDS // WEEK * len(judged_rates) + row
        order = np.lexsort((tick, place))
        tick, bad, place = tick[order], bad[order], place[order]
        first = np.searchsorted(place, np.arange(self.weeks * len(judged_rates) + 1))
        fleet, detector = _judgement(self.allowed).require_counters().counter_set, BulkSequentialTest()
        detector.level_of(self.allowed)
        detector.reserve(len(first) - 1)
        rate = np.tile(judged_rates, self.weeks) * TICK_SECONDS
        enough = log_threshold(rate / TICK_SECONDS, fleet.total_rows, fleet.false_pages)
        told = np.repeat(np.arange(self.weeks) * (WEEK // TICK_SECONDS), len(judged_rates)) - 86_400 // TICK_SECONDS
        found: set[int] = set()
        for k in range(int(np.diff(first).max())):
            rows = np.flatnonzero(np.diff(first) > k)
            now, failed = tick[first[rows] + k], bad[first[rows] + k]
            detector.good[rows] += (now - told[rows]) * rate[rows]
            good = rate[rows] - failed
            log_e = detector.update_rows(rows, failed, good) - enough[rows]
            detector.good[rows] += good
            told[rows] = now + 1
            found |= set(now[log_e >= -log(fleet.total_rows)].tolist())
            detector.reset(rows[log_e >= 0])
        return sorted(found)

    def _live(self, suspicious: int, tick: int) -> int:
        """From ``tick`` until what begins at the ``suspicious`` one is over; the tick after that."""
        judgement = _judgement(self.allowed)
        counters = judgement.require_counters()
        while tick <= suspicious or counters.alerts.open:
            ticks, failed = self._next_step(tick, is_calm=not counters.alerts.open)
            tick += ticks
            at = BEGIN + tick * TICK_SECONDS
            counters.ingest(_entry(at - 1, ticks, failed))
            self._record(judgement.triage.process_events(counters.evaluate(at)) + judgement.triage.review_all(at))
        return tick

    def _next_step(self, tick: int, *, is_calm: bool) -> tuple[int, dict[int, int]]:
        """Return how many ticks to play at once from ``tick`` on, and their failures by row."""
        here, later = np.searchsorted(self.tick, [tick, tick + 1])
        failed = dict(zip(self.row[here:later].tolist(), self.bad[here:later].tolist(), strict=True))
        if failed or not is_calm:
            return 1, failed
        ahead = int(self.tick[later]) - tick if later < len(self.tick) else CALM_TICKS
        return min(CALM_TICKS, ahead), failed

    def _record(self, events: list[IncidentEvent]) -> None:
        self.tickets += sum(event.event == "opened" for event in events)
        self.pages += sum(event.event == "paged" for event in events)
        self.told += events


def _judgement(allowed: float) -> Evaluator:
    """Of a stack that was well for a day."""
    judgement = Evaluator(CfaConfig.model_validate({"objectives": {"default": 1 - allowed}}))
    fleet = judgement.require_counters().counter_set
    for series in SERIES[::2]:
        fleet.table_index.register(VANTAGES.index(series.source), series.resource)
    fleet.reserve()
    for block in (fleet.tables, fleet.rollups):
        block.detector.add_successes(np.full(block.rows, 86_400))
    return judgement


def _entry(at: int, ticks: int, failed: dict[int, int]) -> FeedEntry:
    """What the router counted in so many ticks."""
    readings = []
    for row, (series, rate) in enumerate(zip(SERIES, RATES.tolist(), strict=True)):
        bad = failed.get(row, 0)
        counts = {Outcome.SUCCESS: rate * TICK_SECONDS * ticks - bad, Outcome.SERVER_FAULT: bad}
        readings.append(Reading(series=series, at=at, counts=counts, covered_seconds=ticks * TICK_SECONDS))
    return FeedEntry(
        cursor=1, received_at=float(at), host="router", zone="az1", source=Source.SERVER, readings=tuple(readings)
    )
