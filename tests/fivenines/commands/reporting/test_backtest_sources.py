"""A backtest replays each result once, although the feed begins within one of the ledger's intervals."""

import sqlite3
from collections import Counter
from contextlib import closing
from pathlib import Path

import pytest
from msgspec import structs

from cfa.feeds.rebuilding import RetainedFeed, rebuild_interval
from collector.ingest.submission import ScrapeSubmission
from collector.ledger.file import database_path
from collector.ledger.ledger import Ledger
from fivenines.commands.reporting.backtest_sources import FolderSource, read_entries
from fivenines_core.model.renames import Renames
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.codec import IntervalRow
from fivenines_core.wire.series import FeedEntry, PartReadings, Series
from tests.cfa.world import START
from tests.collector.samples import make_batch

API = Series(source=Source.CUSTOMER, host="log", zone="", operation=OperationClass.CHECK, resource="api")


def record(folder: Path, seconds: range, *, failing: range, pruned_before: int = 0) -> None:
    """Record a tenant's ten requests in each of the ``seconds``, and a canary's three probes, of which one fails."""
    ledger = Ledger(folder)
    for second in seconds:
        at = START + second
        outcome = Outcome.SERVER_FAULT if second in failing else Outcome.SUCCESS
        parts = PartReadings(series=API, at=int(at), counts={outcome: {"acme": 10}})
        ledger.apply([ScrapeSubmission(zone="", by_part=(parts,)), make_batch(second + 1, at)], at=at + 1, relaxed=True)
    ledger.commit_pending()
    ledger.seal(at=START + 9000, after_seconds=600, reopened=True, limit=100)
    ledger.close()
    with closing(sqlite3.connect(database_path(folder))) as database, database:
        database.execute("DELETE FROM feed WHERE received_at < ?", (START + pruned_before + 1,))


async def replay(folder: Path) -> list[tuple[FeedEntry, bool]]:
    with closing(FolderSource(folder, None)) as source:
        return [each async for each in read_entries(source, START - 600, START + 900, Renames())]


async def test_nothing_is_replayed_from_before_the_collector_started(tmp_path: Path) -> None:
    record(tmp_path, range(130, 280, 2), failing=range(150, 225))
    assert [entry for entry, is_original in await replay(tmp_path) if not is_original] == []


@pytest.mark.slow
@pytest.mark.parametrize("failing", [range(20, 100), range(150, 230)], ids=["pruned outage", "retained outage"])
@pytest.mark.parametrize("pruned_before", [120, 300])
async def test_each_result_is_replayed_once_where_the_feed_was_pruned(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, failing: range, pruned_before: int
) -> None:
    monkeypatch.setattr("fivenines.commands.reporting.backtest_sources.READ_ENTRIES", 50)
    record(tmp_path, range(0, 400, 2), failing=failing, pruned_before=pruned_before)
    entries = [entry.expanded() for entry, _ in await replay(tmp_path)]
    counts: dict[Source, Counter[Outcome]] = {Source.CUSTOMER: Counter(), Source.CANARY: Counter()}
    for entry in entries:
        for reading in entry.readings:
            counts[reading.series.source].update(reading.counts)
    assert counts[Source.CUSTOMER] == {Outcome.SUCCESS: 1600, Outcome.SERVER_FAULT: 400}
    assert counts[Source.CANARY] == {Outcome.SUCCESS: 400, Outcome.UNREACHABLE: 200}
    times = [entry.received_at for entry in entries]
    assert times == sorted(times)


def test_results_in_the_feed_are_not_rebuilt_under_their_services_new_name() -> None:
    start = int(START)
    parts = PartReadings(series=API, at=start + 130, counts={Outcome.SERVER_FAULT: {"acme": 10}})
    entry = FeedEntry(cursor=1, received_at=start + 131, host="log", zone="", source=API.source, by_part=(parts,))
    feed = RetainedFeed(Renames({"api": "gateway"}))
    feed.extend([entry])
    row = IntervalRow(
        series=structs.replace(API, resource="gateway/acme"), start=start, version=1, counts={Outcome.SERVER_FAULT: 10}
    )
    assert rebuild_interval(start, [row], (), (), feed) == []
