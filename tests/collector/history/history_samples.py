"""A small region's sealed intervals, and where they are written."""

import random
from collections.abc import Iterable, Sequence
from pathlib import Path

from collector.history.arrow import DimensionCodes
from collector.history.layout import hour_of
from collector.history.manifest import Manifest
from collector.history.reading import History
from collector.history.storage import open_storage
from collector.history.writing import ChainPosition, HistoryWriter, SealedTable
from collector.ledger import columns
from collector.ledger.columns import RowKey
from fivenines_core.wire.categories import Level, OperationClass, Source
from fivenines_core.wire.counts import WIDTH, CountVector
from fivenines_core.wire.series import Series
from tests.collector.samples import make_series

DAY = 1_764_028_800
"""A midnight in UTC."""
SERIES: list[Series] = [
    make_series(
        f"{zone}-canary-1",
        zone=zone,
        resource=table,
        check=endpoint,
        operation=operation,
    )
    for zone in ("az1", "az2")
    for table in ("orders", "sessions", "a table")
    for endpoint in ("standard", None)
    for operation in (OperationClass.WRITE, OperationClass.STRONG_READ)
] + [
    make_series("n1", zone="az1", source=Source.SERVER, resource="orders", node=node, address="r1", connection=None)
    for node in (None, "n1")
] + [make_series("shop", zone="", source=Source.CUSTOMER, resource="orders", level=Level.CALL)]  # fmt: skip


def rows_of_interval(rng: random.Random, share: float = 0.8) -> dict[RowKey, CountVector]:
    return {
        (number, rng.choice((0, 0, 0, 1, 2))): tuple(rng.randint(0, 50) for _ in range(WIDTH))
        for number in range(1, len(SERIES) + 1)
        if rng.random() < share
    }


def sealed(start: int, version: int, rows: dict[RowKey, CountVector]) -> SealedTable:
    return SealedTable(start, version, start + 900.0, "first" if version == 1 else "late", columns.rows_to_table(rows))


class GrowingHistory:
    """A history that grows hour by hour, of one ledger."""

    def __init__(self, root: Path | str, ledger: str = "abc123", **options: str) -> None:
        self.storage = open_storage(str(root), **options)  # type: ignore[arg-type]
        self.history = History(self.storage)
        self.writer = HistoryWriter(self.storage)
        self.ledger = ledger
        self.manifests: list[Manifest] = []
        self.dimensions = DimensionCodes()
        self.dimensions.add_series(SERIES)

    def place(self) -> ChainPosition:
        """The next manifest's."""
        previous = self.manifests[-1].digest if self.manifests else ""
        return ChainPosition(self.ledger, len(self.manifests) + 1, previous)

    def hour(self, versions: Sequence[SealedTable]) -> Manifest:
        """Writes these versions of one hour."""
        hour = hour_of(versions[0].start)
        number = self.history.catalog.next_number(self.ledger, hour, 3600)
        return self._done(
            self.writer.write_hour(self.place(), hour, number, versions, self.dimensions, at=hour + 5000.0)
        )

    def day(self, day: int) -> Manifest:
        """Writes a day's roll-ups."""
        rollups = self.history.build_day_rollups(self.ledger, day)
        number = self.history.catalog.next_number(self.ledger, day, 86400)
        versions = self.history.catalog.newest_of_day(self.ledger, day)
        return self._done(self.writer.write_day(self.place(), day, number, versions, rollups, at=day + 90000.0))

    def _done(self, manifest: Manifest) -> Manifest:
        self.manifests.append(manifest)
        self.history.add(manifest)
        return manifest

    def hours(self, starts: Iterable[int], rng: random.Random) -> dict[int, dict[RowKey, CountVector]]:
        """Seals these intervals with random rows, hour by hour; what was sealed."""
        found = {start: rows_of_interval(rng) for start in starts}
        for hour in sorted({hour_of(start) for start in found}):
            self.hour([sealed(s, 1, rows) for s, rows in found.items() if hour_of(s) == hour])
        return found
