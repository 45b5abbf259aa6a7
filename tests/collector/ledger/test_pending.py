"""Results that wait in the journal and in memory: at rest, on a full disk, and across a kill or a power cut."""

import asyncio
import contextlib
import logging
import time

import pytest

from collector.ingest.batch import Duplicate
from collector.ingest.submission import Stored
from collector.ledger import journal, pending, schema, upkeep
from collector.ledger.file import LedgerError
from collector.ledger.ledger import Ledger
from collector.queries.ledger import LedgerReader
from collector.verify import verify
from fivenines_core.wire.categories import Outcome
from tests.collector.ledger.ledger_samples import START, kill, no_writes, query, stored_counts, success
from tests.collector.samples import make_batch, running

RELAXED = {"headers": {"Durability": "relaxed"}}


def send(ledger, numbers):
    return [ledger.apply([success(n)], at=START + n, relaxed=True)[0] for n in numbers]


def test_successes_share_a_commit_a_minute_and_a_failure_gets_its_own(tmp_path):
    with contextlib.closing(Ledger(tmp_path)) as ledger:
        send(ledger, range(1, 50))
        assert stored_counts(tmp_path) == {}
        send(ledger, range(50, 70))
        assert stored_counts(tmp_path) == {Outcome.SUCCESS: 59}
        ledger.apply([make_batch(70, at=START + 70)], at=START + 70, relaxed=True)
        assert stored_counts(tmp_path) == {Outcome.SUCCESS: 71, Outcome.UNREACHABLE: 1}
    assert query(tmp_path, "SELECT until - since FROM health_spans") == [(68,)]


def test_a_sender_without_the_header_is_answered_only_for_what_is_on_disk(tmp_path):
    with contextlib.closing(Ledger(tmp_path)) as ledger:
        send(ledger, [1])
        assert ledger.apply([success(1)], at=START + 1) == [Duplicate()]
        assert stored_counts(tmp_path) == {Outcome.SUCCESS: 1}
        with no_writes():
            send(ledger, [2])
            for number in (2, 3):
                with pytest.raises(LedgerError):
                    ledger.apply([success(number)], at=START + 3)
        ledger.recover()
        assert ledger.apply([success(2), success(3)], at=START + 4) == [Duplicate(), Stored(3)]
    assert stored_counts(tmp_path) == {Outcome.SUCCESS: 3}


def test_a_kill_loses_nothing(tmp_path):
    for first in (1, 81, 84):
        ledger = Ledger(tmp_path)
        send(ledger, range(first, first + 80))
        kill(ledger)
    with contextlib.closing(Ledger(tmp_path)) as ledger:
        assert send(ledger, [163, 164]) == [Duplicate(), Stored(164)]
    assert stored_counts(tmp_path) == {Outcome.SUCCESS: 164}
    assert query(tmp_path, "SELECT * FROM unobserved") == []


def test_a_power_cut_costs_a_minute_that_shows_as_unobserved(tmp_path, monkeypatch):
    ledger = Ledger(tmp_path)
    send(ledger, range(1, 101))
    kill(ledger)
    (tmp_path / journal.FILE_NAME).write_bytes(b"")
    monkeypatch.setattr(journal, "_read_boot_id", lambda: "another")
    Ledger(tmp_path, clock=lambda: START + 9000).close()
    assert stored_counts(tmp_path) == {Outcome.SUCCESS: 59}
    assert query(tmp_path, "SELECT reason, count FROM unobserved") == [("collector_lost", 60)]
    with contextlib.closing(Ledger(tmp_path)) as ledger:
        assert send(ledger, [101])[0].cursor > 100


@pytest.mark.slow
async def test_a_kill_while_nothing_can_be_written_reuses_no_cursor(tmp_path):
    ledger = Ledger(tmp_path)
    send(ledger, range(1, 11))
    for first in (11, 211):
        with no_writes():
            served = send(ledger, range(first, first + 200))[-1].cursor
            kill(ledger)
            ledger = Ledger(tmp_path, clock=lambda now=START + first + 200: now)
            assert ledger.problem
            assert ledger.issued >= served
    (result,) = send(ledger, [411])
    reader = LedgerReader(tmp_path, feed_tail=ledger.feed_tail)
    assert result.cursor > served
    assert len((await reader.feed.read(served, 10))[1]) == 1
    reader.close()
    ledger.close()
    assert stored_counts(tmp_path) == {Outcome.SUCCESS: 11}
    assert query(tmp_path, "SELECT sum(count) FROM unobserved WHERE reason = 'collector_lost'") == [(401,)]
    assert verify([(tmp_path, None)]).findings == []


def test_memory_is_bounded_and_every_probe_is_counted_or_unobserved(tmp_path, monkeypatch):
    for name, value in (("FEED_BYTES_MAX", 5000), ("FAILURE_BYTES_MAX", 5000), ("ROWS_MAX", 20)):
        monkeypatch.setattr(pending, name, value)
    with contextlib.closing(Ledger(tmp_path)) as ledger, no_writes():
        for number in range(1, 201):
            at = START + 100 * number
            ledger.apply([make_batch(number, at=at)], at=at, relaxed=True)
        assert [cursor for cursor, _, _ in ledger.feed_tail().rows][-1] == 200
        assert len(ledger.feed_tail().rows) < 10
        held = ledger._pending
    assert len(held.failures) < 10
    counted = sum(sum(row[:7]) for rows in held.counts().values() for row in rows.values())
    assert 0 < counted < 200
    assert counted + sum(held.unobserved.values()) == 600


@pytest.mark.slow
async def test_the_feed_goes_on_while_the_ledger_is_full(config_of, monkeypatch, caplog):
    monkeypatch.setattr(upkeep, "ROUND_SECONDS", 0.02)
    config, usual = config_of(), schema.PRAGMAS
    async with running(config) as client:
        await client.post(success(1, at=time.time()), **RELAXED)
    monkeypatch.setattr(schema, "PRAGMAS", (*usual, "PRAGMA max_page_count = 1"))
    big = make_batch(2, readings=make_batch().readings * 100)
    async with running(config) as client:
        assert await client.post(big) == (200, {"status": "accepted"})  # it is on the disk, in the journal
        assert await client.post(make_batch(3), **RELAXED) == (200, {"status": "accepted"})
        assert (await client.get("/ready"))[0] == 200
        assert [entry["cursor"] for entry in (await client.get("/v1/feed?after=1"))[1]] == [2, 3]
    async with running(config) as client:
        assert await client.post(big) == (200, {"status": "duplicate"})
        assert [len((await client.get(f"/v1/feed?after={after}"))[1]) for after in (0, 1)] == [3, 2]
        (trouble,) = [each for each in (await client.get("/v1/troubles"))[1] if each["kind"] == "cannot_store"]
        assert "disk is full" in trouble["detail"]
        monkeypatch.setattr(schema, "PRAGMAS", usual)
        while "reason" in (await client.get("/ready"))[1]:
            await asyncio.sleep(0.02)
        assert len((await client.get("/v1/feed"))[1]) == 3
    assert stored_counts(config.data_dir) == {Outcome.SUCCESS: 203, Outcome.UNREACHABLE: 101}
    assert query(config.data_dir, "SELECT count(*) FROM failures") == [(101,)]
    assert len([record for record in caplog.records if record.levelno >= logging.ERROR]) <= 2


async def test_a_query_sees_pending_successes(client):
    await client.post(success(1, at=time.time()), **RELAXED)
    assert [row.counts for row in await client.rows()] == [{Outcome.SUCCESS: 1}]
