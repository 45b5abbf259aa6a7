"""The past fills only time that its source has not counted, and leaves periods with a verdict alone."""

import datetime as dt

import numpy as np
import pytest

from collector.config import VerdictRule
from collector.ingest.submission import ScrapeSubmission
from collector.ledger.bookmarks import Bookmarks
from collector.ledger.past_counts import PastCounts
from collector.past import reading
from collector.past.plan import StoredCounts
from collector.past.reading import LedgerAccess, PastReading, PastSource, PastUnreadableError
from fivenines_core.model.renames import NO_RENAMES
from fivenines_core.model.spans import length, union
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.codec import IntervalRow
from fivenines_core.wire.interval import interval_of
from fivenines_core.wire.series import Reading, Series
from fivenines_core.wire.totals import sum_rows
from tests.collector.ledger.sealing_world import World

HOUR, DAY, WEEK = 3_600, 86_400, 7 * 86_400
MONDAY = int(dt.datetime(2027, 3, 15, tzinfo=dt.UTC).timestamp())
NOW = MONDAY + HOUR + 100
RULE = VerdictRule(objective=0.9999)


def series_of(source=Source.SERVER, table="shop/acme"):
    return Series(source=source, host="host", zone="", operation=OperationClass.CHECK, resource=table)


class History:
    """Gives an hour at a time, which begins with an outage. It fails once, after ``fails_after`` reads."""

    def __init__(self, source, fails_after):
        self.series = series_of(source)
        self.fails_after = fails_after
        self.spans = []
        self.kept_since = 0

    async def prepare(self, since):
        """Return that all is prepared."""
        return 1.0

    async def read(self, since, until):
        """Return the last hour."""
        if len(self.spans) == self.fails_after:
            self.fails_after = None
            raise PastUnreadableError("down")
        span = (max(since, interval_of(until - HOUR)), until)
        self.spans.append(span)
        if until <= self.kept_since:
            return PastCounts(span, [], [], np.zeros((0, 5), np.int64))
        return PastCounts(span, [span], [self.series], np.array([[interval_of(span[0]), 0, 0, 100, 0]]))

    async def close(self):
        """Do nothing."""


@pytest.fixture
async def world(tmp_path):
    world = World(tmp_path)
    yield world
    await world.close()


async def count(world, at, outcome=Outcome.SUCCESS, **series):
    counted = Reading(series=series_of(**series), at=at, counts={outcome: 100})
    await world.writer.submit(ScrapeSubmission(zone="", readings=(counted,)))


async def read_past(world, hours, source=Source.SERVER, *, now=NOW, fails_after=None):
    """Start a source as the collector does, and return the times that it reads."""
    name = f"shop/{source}"
    bookmarks = Bookmarks(world.writer, world.ledger.read_bookmarks(), {name, "shop"}, NO_RENAMES)
    config = world.config.model_copy(update={"verdicts": {"shop": RULE}})
    history = History(source, fails_after)
    ledger = LedgerAccess(config, world.writer, world.reader, bookmarks, lambda: now)
    counted_by = "servers" if source is Source.SERVER else "clients"
    past = PastReading(PastSource(name, "shop", counted_by, hours * HOUR), history, ledger)
    if not bookmarks.of(name):
        await bookmarks.store(ScrapeSubmission(zone="", bookmarks=(await past.beginning(NOW),)))
        await count(world, NOW + 1, source=source)
    was_unfinished = past.is_unfinished
    await past.run()
    assert (was_unfinished, past.is_unfinished) == (bool(history.spans), False)
    assert length(history.spans) == length(union(history.spans)), "some time was read twice"
    return union(history.spans)


async def test_the_past_is_read_once_and_a_longer_one_only_adds_to_it(world):
    assert await read_past(world, 0) == []
    assert await read_past(world, 2) == [(MONDAY - HOUR, NOW)]
    assert await read_past(world, 2) == await read_past(world, 1) == []
    assert await read_past(world, 3) == [(MONDAY - 2 * HOUR, MONDAY - HOUR)]


async def test_reading_goes_on_where_it_has_failed(world, monkeypatch):
    monkeypatch.setattr(reading, "RETRY_SECONDS", 0)
    assert await read_past(world, 2, fails_after=1) == [(MONDAY - HOUR, NOW)]


async def test_only_the_time_that_the_same_source_has_counted_is_left_alone(world):
    await count(world, MONDAY + 310)
    await count(world, MONDAY + 900, source=Source.CUSTOMER)
    await count(world, MONDAY + 1200, table="mail/acme")
    await count(world, NOW - 10)
    assert await read_past(world, 1) == [(MONDAY, MONDAY + 300), (MONDAY + 600, MONDAY + HOUR)]


async def test_a_finished_week_with_a_verdict_is_left_alone(world):
    await count(world, MONDAY - 3 * DAY, Outcome.SERVER_FAULT, source=Source.CUSTOMER)
    assert await read_past(world, 2) == [(MONDAY, NOW)]


@pytest.mark.parametrize(("later", "since"), [(60, MONDAY - HOUR), (2 * DAY, MONDAY)])
async def test_a_verdict_from_one_sources_past_keeps_out_the_others_only_after_a_day(world, later, since):
    await read_past(world, 2)
    assert await read_past(world, 2, Source.CUSTOMER, now=NOW + later) == [(since, NOW)]


async def test_an_empty_beginning_is_read_again_once_it_has_data(world):
    bookmarks = Bookmarks(world.writer, [], {"shop/thanos", "shop"}, NO_RENAMES)
    history = History(Source.SERVER, fails_after=None)
    history.kept_since = MONDAY
    ledger = LedgerAccess(world.config, world.writer, world.reader, bookmarks, lambda: NOW)
    past = PastReading(PastSource("shop/thanos", "shop", "servers", 3 * HOUR), history, ledger)
    await bookmarks.store(ScrapeSubmission(zone="", bookmarks=(await past.beginning(NOW),)))
    await past.run()

    async def read_again():
        await past.look_for_older_data()
        history.spans.clear()
        await past.run()
        return union(history.spans)

    assert await read_again() == []
    history.kept_since = 0
    assert await read_again() == [(MONDAY - 2 * HOUR, MONDAY)]
    assert await read_again() == []


def judged(probed_since, rule=RULE):
    probes = series_of(Source.CANARY, "shop")
    starts = range(probed_since, NOW, HOUR)
    stored = StoredCounts("shop")
    rows = [IntervalRow(series=probes, start=start, version=1, counts={Outcome.SUCCESS: 1}) for start in starts]
    stored.add(sum_rows("tables", rows))
    return stored.periods_with_verdict(rule, NOW)


def test_a_period_without_failures_has_a_verdict_if_most_of_it_was_watched():
    assert judged(MONDAY - 3 * DAY) == []
    assert judged(MONDAY - WEEK + HOUR) == [(MONDAY - WEEK, MONDAY)]
    first_of_february = MONDAY - 6 * WEEK
    assert judged(first_of_february + 2 * DAY) == [(first_of_february, MONDAY)]


def test_periods_are_those_of_the_time_zone():
    assert judged(MONDAY - WEEK, VerdictRule(time_zone="Europe/Berlin")) == [(MONDAY - WEEK - HOUR, MONDAY - HOUR)]
