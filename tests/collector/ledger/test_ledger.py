"""The ledger on disk: one transaction, versions, retention, and files that are not ours."""

import sqlite3
import zlib
from collections.abc import AsyncIterator, Iterator
from contextlib import closing
from dataclasses import replace
from pathlib import Path

import pytest
from msgspec import structs

from collector.config import CollectorConfig
from collector.ingest.batch import Duplicate
from collector.ingest.submission import ClientSubmission, LastPoint, ScrapeSubmission, Stored
from collector.ledger import journal
from collector.ledger.file import LedgerError, database_path
from collector.ledger.housekeeping import delete_expired
from collector.ledger.ledger import Ledger
from collector.queries.ledger import LedgerReader
from fivenines_core.wire import codec
from fivenines_core.wire.categories import Connection, OperationClass, Outcome, Source
from fivenines_core.wire.codec import Batch
from fivenines_core.wire.series import Reading, Unobserved
from tests.collector.ledger import packed_rows
from tests.collector.samples import make_batch, make_health, make_series

NOW = 1_764_000_000.0
"""The start of an interval."""


@pytest.fixture
async def reader(tmp_path: Path) -> AsyncIterator[LedgerReader]:
    one = LedgerReader(tmp_path)
    yield one
    one.close()


@pytest.fixture
def ledger(tmp_path: Path) -> Iterator[Ledger]:
    with closing(Ledger(tmp_path)) as opened:
        yield opened


async def rows_of(
    reader: LedgerReader, version: int | None = None, by: tuple[str, ...] | None = None
) -> list[codec.IntervalRow]:
    lists = reader.intervals(0, NOW + 9000, source=None, by=by, version=version)
    return [row async for rows in lists for row in rows]


def success(sequence: int, count: int, at: float = NOW) -> Batch:
    reading = Reading(series=make_series(), at=int(at), counts={Outcome.SUCCESS: count})
    return make_batch(sequence, at=at, readings=(reading,))


def test_a_batch_is_stored_once(ledger: Ledger) -> None:
    """The second arrival is a duplicate, also within the same transaction, and after a restart."""
    assert ledger.apply([make_batch(1, at=NOW), make_batch(1, at=NOW)], at=NOW) == [Stored(1), Duplicate()]
    ledger.recover()
    assert ledger.apply([make_batch(1, at=NOW), make_batch(3, at=NOW), make_batch(2, at=NOW)], at=NOW) == [
        Duplicate(),
        Stored(2),
        Stored(3),
    ]


def test_another_boot_is_another_sender(ledger: Ledger) -> None:
    """Sequence numbers start again at each boot."""
    answers = ledger.apply([make_batch(1, at=NOW), make_batch(1, at=NOW, boot="b2")], at=NOW)
    assert answers == [Stored(1), Stored(2)]


async def test_an_interval_is_sealed_and_late_data_makes_the_next_version(ledger: Ledger, reader: LedgerReader) -> None:
    """Open is version 0; sealed is 1; what comes later is 2, and version 1 can still be read."""
    ledger.apply([success(1, 10)], at=NOW)
    assert [(r.version, r.counts) for r in await rows_of(reader)] == [(0, {Outcome.SUCCESS: 10})]
    assert ledger.seal(at=NOW + 899, after_seconds=600, reopened=True) == []
    assert ledger.seal(at=NOW + 900, after_seconds=600, reopened=True) == [(int(NOW), 1)]
    ledger.apply([success(2, 5)], at=NOW + 1000)
    assert [(r.version, r.counts) for r in await rows_of(reader)] == [(1, {Outcome.SUCCESS: 10})]
    assert ledger.seal(at=NOW + 1000, after_seconds=600, reopened=False) == []
    assert ledger.seal(at=NOW + 1060, after_seconds=600, reopened=True) == [(int(NOW), 2)]
    assert [(r.version, r.counts) for r in await rows_of(reader)] == [(2, {Outcome.SUCCESS: 15})]
    assert [(r.version, r.counts) for r in await rows_of(reader, version=1)] == [(1, {Outcome.SUCCESS: 10})]
    assert await rows_of(reader, version=0) == []


async def test_rolled_up_rows_add_up_the_same_before_and_after_sealing(ledger: Ledger, reader: LedgerReader) -> None:
    """``by`` adds what differs elsewhere, and sealing changes no figure."""
    batches = [make_batch(1, at=NOW, host=h) for h in ("az1-canary-1", "az1-canary-2", "az2-canary-1")]
    ledger.apply(batches, at=NOW)
    before = {(r.series.zone, r.counts[Outcome.SUCCESS]) for r in await rows_of(reader, by=("zone",))}
    ledger.seal(at=NOW + 900, after_seconds=600, reopened=True)
    after = {(r.series.zone, r.counts[Outcome.SUCCESS]) for r in await rows_of(reader, by=("zone",))}
    assert before == after == {("az1", 4), ("az2", 2)}


async def test_the_summary_gives_the_figures_of_the_whole(ledger: Ledger, reader: LedgerReader) -> None:
    """What is read from the short form equals what is added up from every series, for clients and for servers."""
    nodes = [
        make_series(host=f"az{z}-canary-1", node=f"n-{n}", check=e)
        for z in (1, 2)
        for n in (1, 2)
        for e in ("fips", "standard")
    ]
    nodes += [
        make_series(host="az1-node-1", source=Source.SERVER, node="az1-node-1", partition=f"p-{n}") for n in range(3)
    ]
    readings = tuple(Reading(series=s, at=int(NOW), counts={Outcome.SUCCESS: i + 1}) for i, s in enumerate(nodes))
    ledger.apply([ScrapeSubmission(zone="", readings=readings)], at=NOW)
    ledger.seal(at=NOW + 900, after_seconds=600, reopened=True)
    short = {
        (r.series.source, r.series.check): r.counts[Outcome.SUCCESS] for r in await rows_of(reader, by=("endpoint",))
    }
    whole: dict[tuple[Source, str | None], int] = {}
    for row in await rows_of(reader):
        key = (row.series.source, row.series.check)
        whole[key] = whole.get(key, 0) + row.counts[Outcome.SUCCESS]
    assert short == whole
    assert {r.series.host for r in await rows_of(reader, by=("host",))} == {s.host for s in nodes}


async def test_an_untrusted_host_is_counted_separately(ledger: Ledger, reader: LedgerReader) -> None:
    """The flag also covers batches without a health report for a minute, and ends with its recovery."""
    ledger.apply([make_batch(1, at=NOW, health=make_health(NOW, untrusted=True, reasons=("clock",)))], at=NOW)
    ledger.apply([make_batch(2, at=NOW + 30)], at=NOW + 30)
    ledger.apply([make_batch(3, at=NOW + 60, health=make_health(NOW + 60))], at=NOW + 60)
    assert {r.untrusted: r.counts[Outcome.SUCCESS] for r in await rows_of(reader)} == {True: 4, False: 2}
    assert [(s.untrusted, s.reasons) for s in await reader.canaries.health_spans(0, NOW + 100)] == [
        (True, ("clock",)),
        (False, ()),
    ]
    assert {f.untrusted for f in await reader.canaries.failures(0, NOW + 100, 10)} == {True, False}


async def test_the_checks_of_an_untrusted_host_count(ledger: Ledger, reader: LedgerReader) -> None:
    (table,) = make_batch(at=NOW).readings
    check = replace(table, series=structs.replace(table.series, operation=OperationClass.CHECK))
    ledger.apply([make_batch(at=NOW, readings=(table, check), health=make_health(NOW, untrusted=True))], at=NOW)
    assert {row.series.operation: row.untrusted for row in await rows_of(reader)} == {"write": True, "check": False}


async def test_unobserved_probes_are_added_up_by_interval(ledger: Ledger, reader: LedgerReader) -> None:
    """What was not asked is in the ledger too, by cell and reason."""
    missing = Unobserved(
        check="fips",
        connection=Connection.POOLED,
        operation=OperationClass.WRITE,
        at=int(NOW) + 7,
        count=3,
        reason="late",
    )
    ledger.apply([make_batch(n, at=NOW, unobserved=(missing, missing)) for n in (1, 2)], at=NOW)
    (row,) = await reader.unobserved(NOW, NOW + 300)
    assert (row.start, row.count, row.reason, row.host) == (int(NOW), 12, "late", "az1-canary-1")


async def test_received_at_smooths_small_clock_steps_and_follows_a_clock_that_was_set_back(
    ledger: Ledger, reader: LedgerReader
) -> None:
    """Over a restart, too."""
    for number, clock in enumerate((3604, 3600, 3601, 0, 1), start=1):
        ledger.apply([make_batch(number, at=NOW + clock)], at=NOW + clock)
        ledger.recover()
    _, entries = await reader.feed.read(0, 10)
    times = [codec.decode_feed(b"[" + e + b"]")[0].received_at - NOW for e in entries]
    assert times == [3604, 3604, 3604, 0, 1]


@pytest.mark.slow
async def test_the_feed_expires_in_chunks_and_keeps_its_newest_entry(
    ledger: Ledger, reader: LedgerReader, tmp_path: Path
) -> None:
    """Old entries go, the last one stays, and a cursor is never used twice."""
    ledger.apply([make_batch(n, at=NOW) for n in range(1, 701)], at=NOW)
    config = CollectorConfig(data_dir=tmp_path, feed_retention_seconds=100)
    assert delete_expired(ledger, config=config, at=NOW + 99) == 0
    assert delete_expired(ledger, config=config, at=NOW + 101) == 500
    assert delete_expired(ledger, config=config, at=NOW + 101) == 199
    assert (await reader.feed.read(0, 10))[0] == 700
    ledger.recover()
    assert ledger.apply([make_batch(701, at=NOW)], at=NOW) == [Stored(701)]


async def test_failures_are_forgotten_after_their_retention_and_counts_stay(
    ledger: Ledger, reader: LedgerReader, tmp_path: Path
) -> None:
    """Thirty days of whole failures, more than a year of counts."""
    ledger.apply([make_batch(1, at=NOW)], at=NOW)
    ledger.seal(at=NOW + 900, after_seconds=600, reopened=True)
    delete_expired(ledger, config=CollectorConfig(data_dir=tmp_path), at=NOW + 31 * 86400)
    assert await reader.canaries.failures(0, NOW + 10, 10) == []
    assert len(await rows_of(reader)) == 1
    delete_expired(ledger, config=CollectorConfig(data_dir=tmp_path), at=NOW + 401 * 86400)
    assert await rows_of(reader) == []


def test_a_group_is_all_or_nothing(ledger: Ledger, monkeypatch) -> None:
    """When storage fails in the middle nothing of the group is kept, and the ledger goes on afterwards."""
    with ledger.transaction() as database:
        pages = database.execute("PRAGMA page_count").fetchone()[0]
    ledger._database.execute(f"PRAGMA max_page_count = {pages + 2}")
    big = [make_batch(n, at=NOW, readings=make_batch(at=NOW).readings * 50) for n in range(1, 50)]
    monkeypatch.setattr(journal, "BYTES_MAX", 0)
    with pytest.raises(LedgerError, match="full"):
        ledger.apply(big, at=NOW)
    ledger.recover()
    assert ledger.newest == 0
    assert ledger.apply(big[:1], at=NOW) == [Stored(1)]


def test_two_collectors_cannot_share_a_folder(ledger: Ledger, tmp_path: Path) -> None:
    with pytest.raises(LedgerError, match="in use by another collector"):
        Ledger(tmp_path)


def test_a_newer_schema_is_refused_untouched(tmp_path: Path) -> None:
    """An older program does not write into a newer file; the text says what to do."""
    database = sqlite3.connect(database_path(tmp_path))
    database.execute("PRAGMA user_version = 99")
    database.close()
    with pytest.raises(LedgerError, match=r"schema 99.*newer version"):
        Ledger(tmp_path)


def test_a_file_that_is_no_ledger_is_refused(tmp_path: Path) -> None:
    """A foreign file is not overwritten."""
    database_path(tmp_path).write_bytes(b"not a database" * 1000)
    with pytest.raises(LedgerError, match="not a ledger"):
        Ledger(tmp_path)
    assert database_path(tmp_path).read_bytes().startswith(b"not a database")


@pytest.mark.slow
def test_a_five_minute_interval_of_ten_thousand_series_is_small(ledger: Ledger, tmp_path: Path) -> None:
    """One sealed row of well under 100 kB, so that a year fits on a small disk."""
    readings = tuple(
        Reading(
            series=make_series(partition=f"p-{i % 97}", node=f"n-{i // 97}"), at=int(NOW), counts={Outcome.SUCCESS: 1 + i % 3},
            latency=(*(0,) * (i % 5), 1 + i % 3, *(0,) * (12 - i % 5)),
        )
        for i in range(10_000)
    )  # fmt: skip
    ledger.apply([make_batch(1, at=NOW, readings=readings)], at=NOW)
    ledger.seal(at=NOW + 900, after_seconds=600, reopened=True)
    with ledger.transaction() as database:
        (body,) = database.execute("SELECT body FROM sealed").fetchone()
        assert database.execute("SELECT count(*) FROM running").fetchone() == (0,)
    assert len(packed_rows.unpack(body)) == 10_000
    assert len(body) < 100_000


async def test_scrapes_enter_the_same_feed(ledger: Ledger, reader: LedgerReader) -> None:
    """Server readings are entries of the host "collector", ordered with all others."""
    probed = make_batch(at=NOW).readings[0]
    scraped = replace(probed, series=structs.replace(probed.series, source=Source.SERVER))
    ledger.apply([make_batch(1, at=NOW), ScrapeSubmission(zone="az1", readings=(scraped,))], at=NOW)
    _, entries = await reader.feed.read(1, 10)
    (entry,) = codec.decode_feed(b"[" + b",".join(entries) + b"]")
    assert (entry.cursor, entry.host, entry.source) == (2, "collector", "server")


def test_the_feed_is_stored_compressed(ledger: Ledger) -> None:
    """An entry costs a fraction of its JSON."""
    ledger.apply([make_batch(1, at=NOW)], at=NOW)
    with ledger.transaction() as database:
        (body,) = database.execute("SELECT body FROM feed").fetchone()
    assert len(body) < len(zlib.decompress(body)) / 2


def test_a_backlog_is_sealed_one_interval_at_a_time(ledger: Ledger) -> None:
    """A week that arrives late does not keep the writer away from new batches."""
    ledger.apply([success(n, 1, at=NOW + 300 * n) for n in range(1, 5)], at=NOW)
    sealed = []
    while one := ledger.seal(at=NOW + 9000, after_seconds=600, reopened=True):
        assert len(one) == 1
        sealed += one
    assert sealed == [(int(NOW) + 300 * n, 1) for n in range(1, 5)]


def test_the_last_point_of_a_metric_stream_is_durable_with_its_counts_or_not_at_all(
    ledger: Ledger, tmp_path: Path
) -> None:
    """A repeated batch changes no point, an older point replaces no newer one, and a silent stream is forgotten after a day."""
    old, new = LastPoint(b"a" * 16, 10**9, 0, (4,)), LastPoint(b"a" * 16, 2 * 10**9, 1, (9, 2**62))
    assert ledger.apply([ClientSubmission(make_batch(1, at=NOW), (new,))], at=NOW) == [Stored(1)]
    assert ledger.apply([ClientSubmission(make_batch(1, at=NOW), (LastPoint(b"b" * 16, 1, 0, (1,)),))], at=NOW) == [
        Duplicate()
    ]
    ledger.store_points([old])
    unstorable = LastPoint(b"c" * 16, 2**70, 0, (5,))
    with pytest.raises(OverflowError):
        ledger.apply([ClientSubmission(make_batch(2, at=NOW), (unstorable,))], at=NOW)
    ledger.recover()
    ledger.close()
    again = Ledger(tmp_path)
    assert again.read_last_points(10) == [new]
    delete_expired(again, config=CollectorConfig(data_dir=tmp_path), at=NOW)
    assert again.read_last_points(10) == []
    again.close()


@pytest.mark.parametrize("query", ["intervals", "totals"])
async def test_the_first_query_of_a_replaced_file_uses_its_series(
    reader: LedgerReader, tmp_path: Path, query: str
) -> None:
    """Both files give their only series the same id."""
    for table in ("orders", "sessions"):
        reading = Reading(series=make_series(resource=table), at=int(NOW), counts={Outcome.SUCCESS: 1})
        with closing(Ledger(tmp_path / table)) as ledger:
            ledger.apply([make_batch(1, at=NOW, readings=(reading,))], at=NOW)
        database_path(tmp_path / table).replace(database_path(tmp_path))
        if query == "intervals":
            tables = {row.series.resource for row in await rows_of(reader)}
        else:
            tables = {key.resource for key in (await reader.totals("tables", NOW, NOW + 300)).keys}
        assert tables == {table}
