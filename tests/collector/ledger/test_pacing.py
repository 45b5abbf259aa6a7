"""Many hosts share commits, backlogs take turns, and neither loses or holds up a failure."""

import asyncio
import contextlib
import logging
import time
from pathlib import Path
from unittest.mock import patch

import pytest
from prometheus_client import CollectorRegistry

from collector.api import backlogs
from collector.api.totals_page import TotalsCollector
from collector.config import CollectorConfig
from collector.ingest.batch import Duplicate, RejectedError, RejectionReason
from collector.ingest.metrics import Metrics
from collector.ingest.submission import Stored
from collector.ledger import housekeeping
from collector.ledger.ledger import Ledger
from collector.ledger.pacing import MANY_HOSTS, WAIT_SECONDS, CommitPacer
from collector.ledger.running_totals import ExportTotals
from collector.ledger.write_thread import WriterStatus, WriteThread
from collector.ledger.writer import LedgerWriter
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.interval import interval_of
from fivenines_core.wire.series import Reading
from tests.collector.samples import make_batch, make_series, running
from tests.ports import free_port

START = 1_764_000_000


def results(sequence=1, *, host="az1-canary-1", outcome=Outcome.SUCCESS, checks=1, at=START):
    readings = [Reading(series=make_series(host, check=f"e{n}"), at=at, counts={outcome: 1}) for n in range(checks)]
    return make_batch(sequence, at, host=host, readings=tuple(readings))


@pytest.mark.parametrize(
    ("hosts", "at", "outcome", "wait"),
    [
        (MANY_HOSTS, 101.5, Outcome.SUCCESS, WAIT_SECONDS),
        (MANY_HOSTS, 101.5, Outcome.TIMEOUT, 0),
        (MANY_HOSTS, 105.5, Outcome.SUCCESS, 0),
        (3, 101.5, Outcome.SUCCESS, 0),
    ],
)
def test_only_successes_wait_and_only_while_many_hosts_send(hosts, at, outcome, wait):
    pacer = CommitPacer()
    for number in range(30):
        pacer.wait_seconds(results(host=f"az1-canary-{number % hosts}"), 100.5)
    assert pacer.wait_seconds(results(outcome=outcome), at) == wait


@pytest.mark.parametrize("ending", ["timer", "urgent job", "close"])
async def test_waiting_jobs_are_written_together(ending):
    class Job:
        size = 0

        def __init__(self):
            self.future = asyncio.get_running_loop().create_future()

    def write(group):
        thread.loop.call_soon_threadsafe(thread.resolve, group, [len(group)] * len(group), bool)

    thread = WriteThread("ledger", WriterStatus(), write, group_max=10, bytes_max=10)
    waits = {"timer": [0.01, 0.01], "urgent job": [3600, 0], "close": [3600, 3600]}[ending]
    sizes = asyncio.gather(*(thread.put(Job(), wait) for wait in waits))
    await asyncio.sleep(0)
    if ending == "close":
        await thread.close()
    assert await sizes == [2, 2]
    await thread.close()


async def test_backlogs_take_turns_and_a_repeat_keeps_its_place(monkeypatch):
    monkeypatch.setattr(backlogs, "CONCURRENT_MAX", 1)
    monkeypatch.setattr(backlogs, "QUEUED_BYTES_MAX", 3)
    ingested = []

    async def ingest(body, _relaxed):
        ingested.append(body)
        await asyncio.sleep(0)
        if ingested == [b"a", b"b"]:
            raise RejectedError(RejectionReason.STORAGE_UNAVAILABLE, "")
        return Stored(len(ingested))

    queue = backlogs.BacklogQueue(ingest)
    requests = [asyncio.create_task(queue.ingest(body)) for body in (b"a", b"b", b"c", b"d", b"b", b"c")]
    await asyncio.sleep(0)
    requests.pop(2).cancel()  # its canary has timed out
    outcomes = await asyncio.gather(*requests, return_exceptions=True)
    reasons = [getattr(outcome, "reason", outcome) for outcome in outcomes]
    assert reasons == [Stored(1), "storage_unavailable", "busy", "storage_unavailable", Duplicate()]
    assert [await queue.ingest(b"c"), await queue.ingest(b"b")] == [Duplicate(), Stored(4)]
    assert ingested == [b"a", b"b", b"c", b"b"]


@pytest.mark.slow
async def test_large_batches_that_arrive_twice_at_once_count_once(tmp_path):
    now = int(time.time())
    async with running(CollectorConfig(port=free_port(), data_dir=tmp_path)) as client:
        responses = await asyncio.gather(*(client.post(results(n, checks=200, at=now)) for n in (1, 2, 1, 3)))
        rows = await client.rows(start=now - 300, end=now + 300)
        page = (await client.get("/metrics"))[1]
    assert sorted(body["status"] for _, body in responses) == ["accepted"] * 3 + ["duplicate"]
    assert sum(row.counts[Outcome.SUCCESS] for row in rows) == 600
    assert 'collector_batches_total{result="duplicate"} 1.0' in page


async def test_a_backlog_that_keeps_arriving_is_sealed_once_a_round(tmp_path: Path, monkeypatch):
    seal, versions = Ledger.seal, []

    def seal_then_receive(ledger, **options):
        sealed = seal(ledger, **options)
        versions.extend(version for _, version in sealed)
        if len(versions) < 5:
            ledger.apply([results(2 + len(versions), checks=25)], at=START + 3600)
        return sealed

    monkeypatch.setattr(Ledger, "seal", seal_then_receive)
    monkeypatch.setattr(housekeeping, "SUMMARY_BATCH_SERIES", 10)
    with contextlib.closing(Ledger(tmp_path)) as ledger:
        writer = LedgerWriter(ledger)
        await writer.submit(results(checks=25))
        await housekeeping.Housekeeper(CollectorConfig(), writer, Metrics(CollectorRegistry()))._run_round(START + 3600)
        await writer.close()
        registry = ledger.series_registry
        summaries = [registry.get(number) for number in registry.map_to_summary_ids()[1:26]]
    assert versions == [1]
    assert [(series.host, series.check) for series in summaries] == [("", f"e{n}") for n in range(25)]


def test_reaching_the_limit_of_the_metrics_is_logged_once(caplog):
    totals = TotalsCollector(ExportTotals(cells_max=5))
    with caplog.at_level(logging.WARNING):
        for checks in (5, 6, 7):
            totals.record(results(checks=checks), START)
    assert ["_other" in message for message in caplog.messages] == [True]


async def test_an_idle_round_leaves_the_writer_alone_but_seals_on_time(tmp_path: Path):
    config = CollectorConfig()
    due = interval_of(START) + 300 + config.seal_after_seconds
    with contextlib.closing(Ledger(tmp_path)) as ledger:
        writer = LedgerWriter(ledger)
        await writer.submit(results())
        keeper = housekeeping.Housekeeper(config, writer, Metrics(CollectorRegistry()))
        await keeper._run_round(due - 6)
        await keeper._run_round(due - 4)
        with patch.object(writer, "work", side_effect=AssertionError):
            await keeper._run_round(due - 2)
        assert ledger.sealer.newest_version(interval_of(START)) == 0
        await keeper._run_round(due)
        await writer.close()
        assert ledger.sealer.newest_version(interval_of(START)) == 1
