"""Counts of the past go straight into their intervals, whatever state those are in."""

import numpy as np
import pytest

from collector.history.storage import open_storage
from collector.ingest.submission import Bookmark, ScrapeSubmission
from collector.ledger.exclusion import Exclusion
from collector.ledger.past_counts import PastCounts
from collector.ledger.writer import StorageUnavailableError
from collector.verify import verify
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.series import Reading, Series
from tests.collector.history.history_samples import DAY
from tests.collector.ledger.ledger_samples import no_writes, query, stored_counts
from tests.collector.ledger.sealing_world import World

ACME = Series(source=Source.SERVER, host="host", zone="", operation=OperationClass.CHECK, resource="shop/acme")
BOOKMARK = Bookmark("shop/log", "owed", b"less")


@pytest.fixture
async def world(tmp_path):
    world = World(tmp_path)
    yield world
    await world.close()


def past(*starts):
    span = (DAY + starts[0] + 10, DAY + starts[-1] + 290)
    return PastCounts(span, [span], [ACME], np.array([[DAY + start, 0, 9, 1, 0] for start in starts]))


async def add(world, counts, at=DAY + 1_500):
    submission = ScrapeSubmission(zone="", bookmarks=(BOOKMARK,))
    await world.writer.work(lambda ledger: ledger.add_past(counts, submission, at=at, after_seconds=600))


async def count_live(world, *starts):
    readings = tuple(Reading(series=ACME, at=DAY + start, counts={Outcome.SUCCESS: 100}) for start in starts)
    await world.writer.submit(ScrapeSubmission(zone="", readings=readings))
    await world.writer.commit_pending()


async def versions_and_requests(world):
    return [(row.version, sum(row.counts.values())) for row in await world.rows()]


async def test_the_past_adds_to_new_sealed_and_open_intervals(world, tmp_path):
    await count_live(world, 300, 600, 900)
    await world.seal(DAY + 1_200)
    await add(world, past(0, 300, 600, 900))
    assert await versions_and_requests(world) == [(1, 10), (2, 110), (1, 110), (0, 110)]
    assert stored_counts(tmp_path) == {Outcome.SUCCESS: 336, Outcome.SERVER_FAULT: 4}
    assert query(tmp_path, "SELECT * FROM bookmarks") == [BOOKMARK]
    assert verify([(tmp_path, None)]).findings == []


async def test_an_earlier_exclusion_applies(world):
    exclusion = Exclusion(start=DAY, end=DAY + 300, where=(("service", "shop"),), reason="r", who="a", made_at=DAY)
    await world.writer.work(lambda ledger: ledger.exclude(exclusion))
    await add(world, past(0, 300))
    assert [row.excluded for row in await world.rows()] == [True, False]


async def test_a_failed_write_stores_neither_counts_nor_bookmark(world, tmp_path):
    with no_writes(), pytest.raises(StorageUnavailableError):
        await add(world, past(0))
    await world.writer.work(lambda ledger: ledger.recover())
    assert query(tmp_path, "SELECT * FROM bookmarks") == []
    await add(world, past(0))
    assert await versions_and_requests(world) == [(1, 10)]


@pytest.mark.slow
async def test_an_interval_that_is_only_in_the_history_gets_a_new_version(world, tmp_path):
    later = DAY + 30 * 86_400
    await count_live(world, 300)
    await world.seal(DAY + 1_200)
    await world.keep(DAY + 90_000)
    await world.keep(later)
    assert query(tmp_path, "SELECT * FROM sealed") == []
    await add(world, past(0, 300), later)
    await world.keep(later)
    await world.seal(later)
    await world.keep(later + 90_000)
    assert await versions_and_requests(world) == [(1, 10), (2, 110)]
    assert verify([(tmp_path, open_storage(str(tmp_path / "history")))]).findings == []


def test_pieces_have_each_row_and_each_moment_once():
    pieces = list(past(0, 300, 600, 900, 1200).pieces(2))
    assert [piece.span for piece in pieces] == [(DAY + 600, DAY + 1490), (DAY + 10, DAY + 600)]
    assert [len(piece.rows) for piece in pieces] == [3, 2]


def test_the_alarm_engine_gets_sums_by_hour_and_part():
    sums = [(each.at - DAY, each.counts[Outcome.SUCCESS]) for each in past(3000, 3300, 3600).hourly_sums()]
    assert sums == [(3000, {"acme": 18}), (3600, {"acme": 9})]
