"""A ledger with its history, and sample data to seal."""

import asyncio
import random
from pathlib import Path
from typing import Any

from prometheus_client import CollectorRegistry

from collector.config import CollectorConfig, HistoryConfig
from collector.history.index import HistoryIndex
from collector.history.retention import HistoryMaintainer, open_history
from collector.ingest.metrics import Metrics
from collector.ledger.ledger import Ledger
from collector.ledger.writer import LedgerWriter
from collector.queries.ledger import LedgerReader
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.codec import IntervalRow
from fivenines_core.wire.interval import BAD_MINUTE_SHARE
from fivenines_core.wire.series import Reading
from tests.collector.history.history_samples import DAY, SERIES
from tests.collector.samples import make_batch


class World:
    """A collector's ledger, writer, history and reader, without its network; time is an argument."""

    def __init__(self, folder: Path, kept_share: float = BAD_MINUTE_SHARE, **history: Any) -> None:
        self.config = CollectorConfig(data_dir=folder, kept_share=kept_share, history=HistoryConfig(**history))
        self.ledger = Ledger(folder)
        self.writer = LedgerWriter(self.ledger)
        found = open_history(self.config, HistoryIndex(folder))
        assert found is not None
        self.history = found
        self.reader = LedgerReader(folder, self.history, kept_share=kept_share)
        self.metrics = Metrics(CollectorRegistry())
        self.keeper = HistoryMaintainer(self.config, self.history, self.writer, self.metrics)
        self.sequence = int(self.ledger.newest)

    async def close(self) -> None:
        """Stop as a collector does."""
        await self.writer.close()
        await self.keeper.close()
        await asyncio.to_thread(self.reader.close)
        self.ledger.close()

    async def ingest(self, readings: list[Reading]) -> None:
        """One batch."""
        self.sequence += 1
        await self.writer.submit(make_batch(self.sequence, at=DAY, readings=tuple(readings)))

    async def seal(self, at: float) -> None:
        """All that is due, and the gaps."""
        await self.writer.work(lambda ledger: ledger.seal(at=at, after_seconds=600, reopened=True, limit=1000))
        await self.writer.work(lambda ledger: ledger.fill_gaps(since=0, at=at))

    async def keep(self, at: float) -> None:
        """All that the keeper finds to do."""
        while await self.keeper.run_round(at):
            pass

    async def rows(self, **filters: Any) -> list[IntervalRow]:
        """All intervals there are."""
        known = {"source": None, "by": None, "version": None, **filters}
        lists = self.reader.intervals(0, DAY + 900_000, **known)
        return sorted((row for rows in [one async for one in lists] for row in rows), key=_order)


def _order(row: IntervalRow) -> tuple[int, str, bool]:
    return row.start, str(row.series), row.excluded


async def fill(world: World, hours: int, first_hour: int = 0) -> None:
    rng = random.Random(1)
    await world.ingest(
        [
            Reading(
                series=rng.choice(SERIES),
                at=start + rng.randint(0, 299),
                counts={Outcome.SUCCESS: 9, Outcome.SERVER_FAULT: 1},
                latency=(0, fast := rng.randint(1, 9), 9 - fast, *(0,) * 10),
            )
            for start in range(DAY + first_hour * 3600, DAY + (first_hour + hours) * 3600, 300)
            for _ in range(3)
        ]
    )
