"""A ledger in memory that sums readings, and keeps their slots, as the collector does."""

from collections import Counter, defaultdict

from collector.ledger.slot_sums import SlotSums
from fivenines_core.model.late_counts import by_interval
from fivenines_core.wire.categories import Outcome, Source
from fivenines_core.wire.codec import IntervalRow
from fivenines_core.wire.interval import interval_of
from fivenines_core.wire.totals import sum_rows


class CountedLedger:
    """``rows`` are five-minute counts without slots."""

    def __init__(self, readings=(), rows=()) -> None:
        self._rows = list(rows)
        self._counts = defaultdict(Counter)
        self._slots = SlotSums()
        self.add(readings)

    def add(self, readings) -> None:
        """Count some readings."""
        self._slots.add_readings(readings)
        self._slot_totals = None
        for reading in readings:
            for portion in by_interval(reading):
                self._counts[portion.series, interval_of(portion.at)].update(portion.counts)

    async def totals(self, kind, start, end, parts="all"):
        """Respond as the ledger does."""
        if kind == "slots":
            if self._slot_totals is None:
                self._slot_totals = self._slots.totals()
            slots = self._slot_totals
            return slots.take((start <= slots.start) & (slots.start < end))
        rows = [row for row in self._rows if start <= row.start < end]
        for (series, at), counts in self._counts.items():
            if start <= at < end:
                rows.append(IntervalRow(series=series, start=at, version=1, counts=counts))
        if parts in ("failing", "summed"):
            rows = [row for row in rows if row.series.source is not Source.CANARY]
        if parts == "failing":
            failing = {(row.series.resource, row.start) for row in rows if row.counts.get(Outcome.SERVER_FAULT)}
            rows = [row for row in rows if (row.series.resource, row.start) in failing]
        return sum_rows(kind, rows)
