"""Sealing the ledger into history, and reading it back, neither loses nor duplicates counts at any crash point."""

import asyncio
import random
import sqlite3
import threading
from collections.abc import AsyncIterator, Callable
from functools import partial
from pathlib import Path
from typing import Any

import pyarrow as pa
import pyarrow.parquet as pq
import pytest

from collector.history import bookkeeping, retention
from collector.history.footers import FooterCache
from collector.history.reading import History
from collector.history.retention import open_history
from collector.history.storage import open_storage
from collector.ledger.exclusion import Exclusion
from collector.ledger.file import HistoryUnavailable, database_path
from collector.ledger.housekeeping import delete_expired
from collector.queries.ledger import LedgerReader
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.series import Reading
from fivenines_core.wire.totals import KINDS, merge_totals
from tests.collector.history.history_samples import DAY, SERIES
from tests.collector.ledger.sealing_world import World, fill


@pytest.fixture
async def worlds(tmp_path: Path) -> AsyncIterator[Callable[..., World]]:
    opened: list[World] = []

    def make(**history: Any) -> World:
        opened.append(World(tmp_path / "collector", **history))
        return opened[-1]

    yield make
    await opened[-1].close()


def count(database: Path, query: str) -> int:
    with sqlite3.connect(database) as one:
        (number,) = one.execute(query).fetchone()
    return int(number)


@pytest.mark.slow
async def test_what_moved_to_the_history_reads_as_before(worlds: Callable[..., World]) -> None:
    """Every answer is the same whether the rows are in SQLite, in both places, or in Parquet only."""
    world = worlds()
    await fill(world, 25)
    await world.seal(DAY + 100_000)
    questions: list[dict[str, Any]] = [{}, {"by": ("zone", "table")}, {"by": ("host",)}, {"version": 1}]
    before = [await world.rows(**one) for one in questions]
    sums = [await world.reader.totals(kind, 0, DAY + 900_000) for kind in KINDS]
    await world.keep(DAY + 100_000)
    assert count(database_path(world.config.data_dir), "SELECT count(*) FROM sealed") == 300
    assert [await world.rows(**one) for one in questions] == before
    await world.keep(DAY + 30 * 86400)
    assert count(database_path(world.config.data_dir), "SELECT count(*) FROM sealed") == 0
    assert [await world.rows(**one) for one in questions] == before
    for kind, old in zip(KINDS, sums, strict=True):
        new = await world.reader.totals(kind, 0, DAY + 900_000)
        assert (new.keys, new.key.tolist(), new.counts.tolist()) == (old.keys, old.key.tolist(), old.counts.tolist())


async def test_an_hour_waits_until_it_is_sealed(worlds: Callable[..., World]) -> None:
    """The running hour, and one with an interval that is not sealed, stay in SQLite."""
    world = worlds()
    await fill(world, 2)
    await world.seal(DAY + 3600 + 300)
    await world.keep(DAY + 3600 + 300)
    assert world.history.catalog.manifests == {}
    await world.keep(DAY + 3600 + 900)
    assert world.history.catalog.manifests == {}, "its last intervals are not sealed yet"
    await world.seal(DAY + 3600 + 900)
    await world.keep(DAY + 3600 + 900)
    assert len(world.history.catalog.manifests) == 1


@pytest.mark.slow
async def test_late_data_and_exclusions_reach_what_is_in_parquet_only(worlds: Callable[..., World]) -> None:
    """The version is brought back, the next one made from it and written beside it; each stays to be read."""
    world = worlds()
    await fill(world, 1)
    await world.seal(DAY + 5000)
    await world.keep(DAY + 30 * 86400)
    first = await world.rows()
    statement = Exclusion(start=DAY, end=DAY + 1, reason="works", who="ann", made_at=DAY + 5000.0)
    number = await world.writer.work(lambda ledger: ledger.exclude(statement))
    await world.seal(DAY + 30 * 86400)
    assert await world.rows() == first, "not before it was brought back"
    await world.keep(DAY + 30 * 86400)
    await world.seal(DAY + 30 * 86400)
    await world.keep(DAY + 40 * 86400)
    assert count(database_path(world.config.data_dir), "SELECT count(*) FROM sealed") == 0
    now = await world.rows()
    assert [(row.series, row.counts) for row in now] == [(row.series, row.counts) for row in first]
    assert {(row.start, row.version, row.excluded) for row in now if row.excluded} == {(DAY, 2, True)}
    assert not any(row.excluded for row in now if row.start != DAY)
    assert await world.rows(version=1) == first
    totals = await world.reader.totals("tables", DAY, DAY + 300)
    assert all(key.excluded for key in totals.keys)
    undoing = Exclusion(start=DAY, end=DAY + 1, reason="not ours", who="bob", made_at=DAY + 6000.0, undoes=number)
    await world.writer.work(lambda ledger: ledger.exclude(undoing))
    await world.keep(DAY + 40 * 86400)
    await world.seal(DAY + 40 * 86400)
    assert {row.version for row in await world.rows() if row.start == DAY} == {3}
    assert [row.counts for row in await world.rows()] == [row.counts for row in first]


@pytest.mark.slow
async def test_a_crash_between_writing_a_file_and_recording_it_is_recovered(
    worlds: Callable[..., World], monkeypatch: pytest.MonkeyPatch
) -> None:
    """The files that were written are adopted: no second file, no double count."""
    world = worlds()
    await fill(world, 1)
    await world.seal(DAY + 5000)
    before = await world.rows()
    with monkeypatch.context() as patch:
        patch.setattr(retention.HistoryMaintainer, "_record", lambda *_: asyncio.sleep(0))
        await world.keeper.run_round(DAY + 5000)
    files = world.history.storage.list("intervals")
    assert files
    await world.close()
    again = worlds()
    await again.keep(DAY + 30 * 86400)
    assert again.history.storage.list("intervals") == files
    assert await again.rows() == before
    assert count(database_path(again.config.data_dir), "SELECT count(*) FROM sealed") == 0


@pytest.mark.slow
async def test_an_unwritable_history_blocks_nothing(worlds: Callable[..., World], tmp_path: Path) -> None:
    """It is counted and tried again; the rows stay in SQLite meanwhile."""
    blocked = tmp_path / "blocked"
    blocked.write_text("a file where a folder should be")
    world = worlds(url=str(blocked))
    await fill(world, 1)
    await world.seal(DAY + 5000)
    assert not await world.keeper.run_round(DAY + 30 * 86400)
    assert world.metrics.history_problems._value.get() == 1
    assert count(database_path(world.config.data_dir), "SELECT count(*) FROM sealed") == 12
    blocked.unlink()
    await world.keep(DAY + 30 * 86400)
    assert count(database_path(world.config.data_dir), "SELECT count(*) FROM sealed") == 0
    assert len(await world.rows()) > 0


@pytest.mark.slow
async def test_retention_deletes_the_files_and_keeps_the_manifest(worlds: Callable[..., World]) -> None:
    """The manifest says what was there."""
    world = worlds()
    await fill(world, 24)
    await world.seal(DAY + 100_000)
    await world.keep(DAY + 100_000)
    await world.keep(DAY + 401 * 86400)
    assert world.history.storage.list("intervals") == world.history.storage.list("daily") == []
    assert len([path for path in world.history.storage.list("manifests") if path.endswith(".removed.json")]) == 25
    assert len([path for path in world.history.storage.list("manifests") if ".removed" not in path]) == 25
    await world.writer.work(partial(delete_expired, config=world.config, at=DAY + 401 * 86400))
    assert await world.rows() == []
    assert count(database_path(world.config.data_dir), "SELECT count(*) FROM exports") == 0
    with world.ledger.transaction() as database:
        assert bookkeeping.next_chain_position(database).serial == 26


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
async def test_several_collectors_give_the_same_history_as_one(tmp_path: Path, seed: int) -> None:
    """Readings split over collectors anyhow, early or late, sealed and kept by each on its own: one root holds what one would hold."""
    rng = random.Random(seed)
    readings = [
        Reading(
            series=rng.choice(SERIES),
            at=DAY + rng.randrange(7200),
            counts={outcome: rng.randint(0, 9) for outcome in rng.sample(list(Outcome), 3)},
            latency=tuple(rng.randint(0, 5) for _ in range(13)),
        )
        for _ in range(200)
    ]
    one = World(tmp_path / "one")
    many = [World(tmp_path / f"c{number}", url=str(tmp_path / "shared")) for number in range(3)]
    try:
        for at in (DAY + 8200, DAY + 9000, DAY + 10_000):
            piece = readings if at == DAY + 10_000 else rng.sample(readings, len(readings) // 3)
            readings = [reading for reading in readings if reading not in piece]
            await one.ingest(piece)
            owners = [rng.randrange(len(many)) for _ in piece]
            for number, world in enumerate(many):
                await world.ingest([reading for reading, owner in zip(piece, owners, strict=True) if owner == number])
            for world in (one, *many):
                await world.seal(at)
                await world.keep(at + 700)
        shared = History(open_storage(str(tmp_path / "shared")))
        shared.refresh()
        assert len(shared.catalog.ledgers()) == 3
        for kind in KINDS:
            wanted = await one.reader.totals(kind, DAY, DAY + 7200)
            own = [await world.reader.totals(kind, DAY, DAY + 7200) for world in many]
            for found in (shared.totals(kind, DAY, DAY + 7200), merge_totals(own), merge_totals(own[::-1])):
                assert (found.keys, found.key.tolist(), found.start.tolist()) == (
                    wanted.keys,
                    wanted.key.tolist(),
                    wanted.start.tolist(),
                )
                assert found.counts.tolist() == wanted.counts.tolist()
    finally:
        for world in (one, *many):
            await world.close()


@pytest.mark.slow
async def test_the_first_query_after_a_start_includes_the_history(worlds: Callable[..., World]) -> None:
    """If the manifests have not been loaded yet, the reader loads them itself."""
    world = worlds()
    await fill(world, 3)
    await world.seal(DAY + 20_000)
    await world.keep(DAY + 30 * 86400)
    before = await world.reader.totals("tables", DAY, DAY + 86400)
    assert before.counts.sum() > 0
    reader = LedgerReader(world.config.data_dir, open_history(world.config))
    found = await reader.totals("tables", DAY, DAY + 86400)
    assert found.counts.tolist() == before.counts.tolist()
    await asyncio.to_thread(reader.close)


async def test_an_unreadable_history_fails_only_the_queries_that_need_it(
    worlds: Callable[..., World], monkeypatch: pytest.MonkeyPatch
) -> None:
    """A span that SQLite has is answered; for another one there is an error instead of a sum that lacks half of it."""
    world = worlds()
    await fill(world, 1)
    await world.seal(DAY + 20_000)
    await world.keep(DAY + 30 * 86400)
    history = open_history(world.config)
    assert history is not None

    def refuse(_folder: str = "") -> list[str]:
        raise HistoryUnavailable("the bucket does not answer")

    monkeypatch.setattr(history.storage, "list", refuse)
    reader = LedgerReader(world.config.data_dir, history)
    with pytest.raises(HistoryUnavailable, match="does not answer"):
        await reader.totals("tables", DAY, DAY + 3600)
    assert (await reader.totals("tables", DAY + 86400, DAY + 90_000)).counts.size == 0
    await asyncio.to_thread(reader.close)


def test_the_footer_cache_is_bounded(tmp_path: Path) -> None:
    """The newest stays, whatever its size."""
    files = {name: pa.table({"n": [1]}) for name in ("a", "b")}
    little = FooterCache(bytes_max=1)
    for name, table in files.items():
        pq.write_table(table, tmp_path / name)
        little.get(name, pa.memory_map(str(tmp_path / name)))
    assert (len(little), "b" in little) == (1, True)


@pytest.mark.slow
async def test_a_report_does_not_delay_a_small_query(
    worlds: Callable[..., World], monkeypatch: pytest.MonkeyPatch
) -> None:
    """One table is answered while all tables' files are still being read."""
    world = worlds()
    await fill(world, 2)
    await world.seal(DAY + 20_000)
    await world.keep(DAY + 20_000)
    go_on, read = threading.Event(), world.history._read

    def slowly(path: str, columns: Any, where: Any, wanted: Any) -> Any:
        if not where:
            assert go_on.wait(30)
        return read(path, columns, where, wanted)

    monkeypatch.setattr(world.history, "_read", slowly)
    report = asyncio.ensure_future(world.reader.totals("tables", DAY, DAY + 86400))
    small = await world.reader.totals("tables", DAY, DAY + 86400, where={"table": "orders"})
    assert not report.done()
    go_on.set()
    assert 0 < small.counts.sum() < (await report).counts.sum()


async def test_an_interrupted_removal_is_finished_at_the_next_start(
    worlds: Callable[..., World], monkeypatch: pytest.MonkeyPatch
) -> None:
    def crash(*_: object) -> None:
        raise RuntimeError("crash")

    world = worlds()
    await fill(world, 1)
    await world.seal(DAY + 5000)
    await world.keep(DAY + 5000)
    with monkeypatch.context() as patch:
        patch.setattr(type(world.history.storage), "delete", crash)
        with pytest.raises(RuntimeError, match="crash"):
            await world.keep(DAY + 401 * 86400)
    await world.close()
    world = worlds()
    await world.keep(DAY + 401 * 86400)
    assert world.history.storage.list("intervals") == []
    assert count(database_path(world.config.data_dir), "SELECT count(*) FROM exports") == 0
