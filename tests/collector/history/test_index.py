"""The history's index gives the same results as its files, even if the index is stale or damaged."""

import asyncio
import random
import sqlite3
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
import pytest_asyncio

from collector.audit.report import Audit
from collector.history.audit import audit_index
from collector.history.index import FILE_NAME, HistoryIndex
from collector.history.reading import History
from collector.history.retention import open_history
from collector.ledger.exclusion import Exclusion
from collector.queries.ledger import LedgerReader
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.series import Reading
from tests.collector.history.history_samples import DAY, SERIES
from tests.collector.ledger.ledger_samples import compute_availability
from tests.collector.ledger.sealing_world import World, fill

pytestmark = pytest.mark.asyncio(loop_scope="module")

HOURS = 52
SUBJECTS: tuple[dict[str, str], ...] = (
    {"table": "orders"}, {"table": "a table"}, {"table": "nobody's"}, {"zone": "az1"}, {"endpoint": "standard"},
    {"zone": "az2", "endpoint": "standard"}, {},
)  # fmt: skip


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def world(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[World]:
    """Two days and some hours, with late data and an exclusion in the first; the last hours are in SQLite only."""
    made = World(tmp_path_factory.mktemp("indexed") / "collector")
    await fill(made, HOURS - 3)
    await made.seal(DAY + HOURS * 3600)
    await made.keep(DAY + HOURS * 3600)
    late = [Reading(series=one, at=DAY + 7300, counts={Outcome.TIMEOUT: 3, Outcome.THROTTLED: 1}) for one in SERIES[:9]]
    await made.ingest(late)
    statement = Exclusion(start=DAY + 50_000, end=DAY + 50_400, reason="works", who="ann", made_at=DAY + 90_000.0)
    await made.writer.work(lambda ledger: ledger.exclude(statement))
    await made.seal(DAY + HOURS * 3600)
    await made.keep(DAY + HOURS * 3600 + 700)
    rng = random.Random(3)
    await made.ingest(
        [
            Reading(series=rng.choice(SERIES), at=DAY + (HOURS - 1) * 3600 + i * 60, counts={Outcome.SUCCESS: 2})
            for i in range(40)
        ]
    )
    yield made
    await made.close()


def spans(rng: random.Random) -> list[tuple[int, int]]:
    """Whole days, parts of them, everything, and less than an hour."""
    whole = [(DAY, DAY + 86400), (DAY, DAY + 2 * 86400), (0, DAY + 900_000), (DAY + 7200, DAY + 7500)]
    ends = [sorted(rng.sample(range(HOURS * 12), 2)) for _ in range(12)]
    return whole + [(DAY + first * 300, DAY + last * 300) for first, last in ends]


@pytest.mark.slow
@pytest.mark.parametrize("version", [None, 1, 2])
async def test_the_index_answers_as_the_files_do(world: World, version: int | None) -> None:
    """This holds for every subject, span and version."""
    for where in SUBJECTS:
        for start, end in spans(random.Random(f"{where}")):
            kind = "tables" if "table" in where else "cells"
            sums = await world.reader.totals(kind, start, end, version=version, where=where)
            found = await world.reader.availability(start, end, version=version, where=where)
            assert found == compute_availability(sums, start, end), (where, start, end)


@pytest.mark.slow
async def test_whole_days_are_answered_without_opening_a_file(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    """Not even a footer is read."""

    def refuse(*_: Any) -> None:
        raise AssertionError("a file was opened")

    monkeypatch.setattr(world.history.storage, "open", refuse)
    assert (await world.reader.availability(DAY, DAY + 2 * 86400, where={"table": "orders"}))[0].good > 0


@pytest.mark.slow
async def test_a_start_reads_the_manifests_from_the_index(
    world: World, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """It does not wait for a history whose folder is unavailable at first."""
    before = await world.reader.availability(DAY, DAY + 86400, where={"table": "orders"})
    history = open_history(world.config, HistoryIndex(world.config.data_dir))
    assert history is not None
    monkeypatch.setattr(history.storage, "list", lambda _folder="": pytest.fail("the folder was looked at"))
    history.load_from_index()
    reader = LedgerReader(world.config.data_dir, history)
    assert await reader.availability(DAY, DAY + 86400, where={"table": "orders"}) == before
    await asyncio.to_thread(reader.close)


def indexed(world: World, folder: Path) -> History:
    """Another index of the same history, in ``folder``; complete."""
    history = open_history(world.config, HistoryIndex(folder))
    assert history is not None
    (ledger,) = world.history.catalog.ledgers()
    while history.index_next(ledger):
        pass
    return history


@pytest.mark.slow
async def test_a_missing_or_damaged_index_is_rebuilt(world: World, tmp_path: Path) -> None:
    """It has the same contents and passes an audit, whereas a wrong index does not."""
    indexed(world, tmp_path).close()
    rows = "SELECT subject, start, body FROM shares ORDER BY 1, 2"
    with sqlite3.connect(world.config.data_dir / FILE_NAME) as first, sqlite3.connect(tmp_path / FILE_NAME) as second:
        assert first.execute(rows).fetchall() == second.execute(rows).fetchall() != []
    first.close()
    second.close()
    (tmp_path / FILE_NAME).write_bytes(b"this is no database, and long enough to be looked at" * 100)
    indexed(world, tmp_path).close()
    whole, lying = Audit(), Audit()
    audit_index(tmp_path, world.history.storage, whole)
    assert (whole.findings, whole.checked["indexed spans"] > 2) == ([], True)
    with sqlite3.connect(tmp_path / FILE_NAME) as database:
        database.execute("DELETE FROM shares WHERE subject LIKE '%orders%' AND start = ?", (DAY,))
    database.close()
    audit_index(tmp_path, world.history.storage, lying)
    assert [one.kind for one in lying.findings] == ["sums_differ"]


@pytest.mark.slow
async def test_queries_fall_back_to_the_files_if_the_index_fails(
    world: World, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    history = indexed(world, tmp_path)
    with sqlite3.connect(tmp_path / FILE_NAME) as database:
        database.execute("DROP TABLE shares")
    database.close()
    reader = LedgerReader(world.config.data_dir, history)
    wanted = await world.reader.availability(DAY, DAY + 86400, where={"zone": "az1"})
    assert await reader.availability(DAY, DAY + 86400, where={"zone": "az1"}) == wanted
    assert "index is not used until the next start" in caplog.text
    assert not (tmp_path / FILE_NAME).exists()
    await asyncio.to_thread(reader.close)
