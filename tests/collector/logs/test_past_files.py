"""A pushed log counts the lines before the cut from copies of its servers' files, and the rest from its shippers."""

import asyncio
import os
import time
from collections import Counter
from contextlib import asynccontextmanager, suppress

import msgspec
import pytest

from collector.config.logs import LoggedRequests
from collector.ledger.bookmarks import Bookmarks
from collector.logs import past_files
from collector.logs.files import LogFileError
from collector.logs.live_lines import PushedLines
from collector.logs.past_lines import PastLines
from collector.logs.pushed_log import PushedLog
from collector.logs.source import LogSource
from collector.logs.worker import Worker
from collector.past import reading
from collector.past.reading import LedgerAccess, PastReading
from fivenines_core.model.renames import NO_RENAMES
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.series import FeedEntry
from tests.collector.ledger.sealing_world import World
from tests.collector.logs.stored_log import BEGIN, LATE_SECONDS, StoredLog, append, compress, copy, lines, once, rename

DAY = 86_400
CUT = BEGIN + 125
"""It lies within an interval, and within a slot."""


@pytest.fixture
def copies(tmp_path):
    """Return the current file of each of two servers."""
    paths = [tmp_path / "old" / server / "access.log" for server in ("web1", "web2")]
    for path in paths:
        path.parent.mkdir(parents=True)
        path.touch()
    return paths


def past_in(*patterns):
    log = LoggedRequests(service="shop", part="host", past_files=patterns)
    past = PastLines(log, {}, (), cut=CUT)
    while past.read_some(CUT - DAY, CUT + 600) < 1:
        pass
    counts = past.counts(CUT - DAY, CUT)
    requests = Counter()
    for _, index, good, failed, _ in counts.rows.tolist():
        requests[counts.series[index].resource.removeprefix("shop/")] += good + failed
    return requests


def test_servers_that_begin_alike_both_count_and_a_file_that_is_there_twice_counts_once(copies):
    web1, web2 = copies
    append(web1, lines("health", BEGIN) * 20)
    copy(web1, ".2")
    append(web1, lines("a", BEGIN))
    compress(copy(web1))
    rename(web1)
    append(web1, lines("later", CUT))
    append(web2, lines("health", BEGIN) * 20 + lines("b", CUT - 1) + lines("later", CUT))
    assert past_in(web1, web2) == {"health": 40, "a": 1, "b": 1}


def test_copies_from_before_the_cut_are_refused(copies):
    append(copies[0], lines("a", CUT - 1) + lines("a", CUT + 400 * DAY))
    with pytest.raises(LogFileError, match="copied too early; copy them again"):
        past_in(*copies)


def test_one_servers_early_copy_is_refused_until_it_is_touched(copies):
    web1, web2 = copies
    append(web1, lines("a", BEGIN) + lines("a", CUT))
    append(web2, lines("b", BEGIN))
    os.utime(web2, (BEGIN, BEGIN))
    with pytest.raises(LogFileError, match=r"web2/access\.log have no line"):
        past_in(*copies)
    web2.touch()
    assert past_in(*copies) == once("a b")


def test_a_pattern_without_a_file_is_no_empty_past(copies):
    append(copies[0], lines("a", BEGIN) + lines("a", CUT))
    for patterns in ([copies[0], copies[1].with_name("acess.log")], [copies[0].parent.with_name("web*")]):
        with pytest.raises(LogFileError, match=r"no file matches .* correct past_files"):
            past_in(*patterns)


@pytest.mark.slow
def test_a_shippers_old_lines_are_neither_late_nor_unreadable_but_a_clock_in_1970_is_wrong():
    log = StoredLog()
    pushed = PushedLines(log.config, {}, (), LATE_SECONDS, CUT)
    old = lines("a", CUT - 30 * DAY, name="combined") * 50 + "torn\n" * 4 + lines("a", CUT - 200, status=503) * 50
    for second in range(0, 600, 20):
        counted = log.store(pushed.count(old.encode(), CUT + second))
        assert (counted.problem, counted.unreadable, counted.submission.by_part) == (None, 4, ())
    assert pushed.count(lines("a", 100).encode(), CUT + 600).unreadable == 1


def test_a_clock_that_is_still_before_the_cut_is_reported():
    pushed = PushedLines(StoredLog().config, {}, (), LATE_SECONDS, CUT)
    for second in range(0, 40, 5):
        counted = pushed.count(lines("a", CUT + second - 3_600).encode(), CUT + second, "web1")
    assert counted.problem.code == "late_lines"
    assert counted.problem.detail.startswith("web1 is 1 h behind")
    assert counted.submission.traffic_times is None


class Shop:
    """A pushed log on a real ledger, whose clock is ``now``."""

    def __init__(self, world, pattern):
        self.world = world
        self.now = CUT + 0.7
        self.pattern = pattern

    @asynccontextmanager
    async def running(self, *, past=True, files=True):
        """Start from the stored bookmarks, and end without notice."""
        log = LoggedRequests(
            service="shop", part="host", past_seconds=2 * DAY * past, past_files=[self.pattern] if files else []
        )
        world = self.world
        await world.writer.commit_pending()
        bookmarks = Bookmarks(world.writer, world.ledger.read_bookmarks(), {log.name, "shop"}, NO_RENAMES)
        access = LedgerAccess(world.config, world.writer, world.reader, bookmarks, lambda: self.now)
        self.log = PushedLog(LogSource(log, access))
        task = asyncio.create_task(self.log.run())
        await self.push("")
        try:
            yield
        finally:
            task.cancel()
            with suppress(asyncio.CancelledError):
                await task

    async def push(self, text, shipper="web1"):
        """Send a batch."""
        await self.log.push(text.encode(), None, shipper)

    async def until(self, condition):
        """Wait for a condition on the log's state."""
        deadline = time.monotonic() + 20
        while not condition(self.log.state()):
            assert time.monotonic() < deadline, self.log.state()
            await asyncio.sleep(0.01)

    async def counts(self):
        """Return each host's requests once the past is read."""
        await self.until(lambda state: not state.is_reading_past)
        await self.world.writer.commit_pending()
        requests = Counter()
        async for rows in self.world.reader.intervals(CUT - 3 * DAY, CUT + DAY, source=None, by=None, version=None):
            for row in rows:
                requests[row.series.resource.removeprefix("shop/")] += sum(row.counts.values())
        return requests


@pytest.fixture
async def shop(tmp_path, copies, monkeypatch):
    async def call_in_this_process(worker, method, *args):
        if not hasattr(worker, "held"):
            worker.held = worker._recipe()()
        return method(worker.held, *args)

    async def forget(worker):
        vars(worker).pop("held", None)

    monkeypatch.setattr(Worker, "call", call_in_this_process)
    monkeypatch.setattr(Worker, "close", forget)
    monkeypatch.setattr(past_files, "STILL_SECONDS", 0.02)
    monkeypatch.setattr(reading, "RETRY_SECONDS", 3_600)
    world = World(tmp_path)
    yield Shop(world, tmp_path / "old/*/access.log")
    await world.close()


def around_the_cut(host):
    return "".join(lines(host, CUT + second) for second in (-DAY - 600, -600, -1, -1, 0, 0, 1, 20))


async def test_each_line_counts_once_whenever_its_shipper_starts(shop, copies):
    async with shop.running(files=False):
        shop.now = CUT + 30
        await shop.push(around_the_cut("a"))
        await shop.until(lambda state: "waits for past_files" in str(state.warnings))
        assert shop.log.state().up
    append(copies[0], around_the_cut("a"))
    append(copies[1], around_the_cut("b"))
    async with shop.running():
        assert await shop.counts() == {"a": 8, "b": 4}
    for path in copies:
        path.unlink()
    async with shop.running(past=False, files=False):
        await shop.push(around_the_cut("b"), "web2")
        assert await shop.counts() == {"a": 8, "b": 8}


async def test_the_lines_of_a_clock_that_is_behind_reach_the_feed_and_count_once(shop, copies):
    behind = lines("a", CUT - 3_600, status=503)
    append(copies[0], behind + lines("a", CUT))
    async with shop.running():
        await shop.push(behind)
        assert await shop.counts() == {"a": 1}
    _, bodies = await shop.world.reader.feed.read(0, 1_000)
    entries = [msgspec.json.decode(body, type=FeedEntry) for body in bodies]
    assert [parts.counts for entry in entries for parts in entry.only_for_alerts] == [{Outcome.SERVER_FAULT: {"a": 1}}]


async def test_early_copies_store_nothing_and_new_ones_are_read_without_waiting_for_the_next_retry(shop, copies):
    append(copies[0], lines("a", CUT - 600))
    async with shop.running():
        await shop.until(lambda state: "copied too early" in str(state.warnings))
        await asyncio.sleep(0.1)
        append(copies[0], lines("a", CUT - 1) + lines("a", CUT))
        assert await shop.counts() == {"a": 2}


async def test_reading_goes_on_after_a_restart_in_the_middle(shop, copies, monkeypatch):
    append(copies[0], around_the_cut("a"))
    store = PastReading._store

    async def store_and_stall(*args):
        await store(*args)
        await asyncio.Future()

    with monkeypatch.context() as patch:
        patch.setattr(PastReading, "_store", store_and_stall)
        async with shop.running():
            await shop.until(lambda _: shop.log._past.reading._planned().empty_until)
    shop.now += 600
    async with shop.running():
        await shop.push(around_the_cut("a"))
        assert await shop.counts() == {"a": 8}


async def test_a_past_that_is_added_later_ends_where_the_counts_begin(shop, copies):
    async with shop.running(past=False, files=False):
        await shop.push(lines("a", BEGIN) + lines("a", CUT))
    shop.now += 3_600
    append(copies[0], lines("a", BEGIN - 1) + lines("a", BEGIN) + lines("a", CUT))
    append(copies[1], lines("b", BEGIN - 1) + lines("b", BEGIN + 1))
    async with shop.running():
        await shop.push(copies[1].read_text(), "web2")
        assert await shop.counts() == {"a": 3, "b": 2}


async def test_a_route_that_was_lost_before_the_cut_goes_on_failing(shop, copies):
    def traefik(at, **values):
        started = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(at))
        return lines("a", name="traefik", **values).replace("2024-03-04T10:00:00", started)

    lost = traefik(CUT, status=404, router="")
    append(copies[0], traefik(CUT - 600) + lost)
    async with shop.running():
        await shop.counts()
        counted = await shop.log.push(lost.encode(), None, "web1")
    assert counted.statuses.failed == {"404": 1}
