"""Merged feeds stay in order, do not wait for a dead collector, and replay identically after a restart."""

import asyncio
import random
import tempfile
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from msgspec import structs

from cfa.config import CfaConfig
from cfa.engine.engine import Engine
from cfa.feeds.merged_feed import MergedFeed
from cfa.feeds.merging import HOLD_SECONDS, REPLAY_TIMEOUT_SECONDS, FeedMerger, FeedRun
from cfa.feeds.port import FeedGap, FeedUnavailable
from cfa.state.database import EngineDatabase
from fivenines_core.wire.series import FeedEntry
from tests.cfa.engine.scripted_runs import Killed
from tests.cfa.shell_world import EPOCH, ScriptedEvaluator, entry

FEEDS = ("a", "b")


def at(cursor: int, received: float, host: str = "calm") -> FeedEntry:
    """An entry of some feed."""
    return structs.replace(entry(cursor), received_at=EPOCH + received, host=host)


def merge(known: list[FeedRun] | None = None, index: int = 0, feeds: tuple[str, ...] = FEEDS) -> FeedMerger:
    return FeedMerger(feeds, known or [], index=index, received_at=0.0, at=0.0)


def times(entries: list[FeedEntry]) -> list[float]:
    return [one.received_at - EPOCH for one in entries]


def test_entries_are_merged_in_order_of_receipt() -> None:
    """The order follows the collectors' clocks, and cursors number the merged order."""
    one = merge()
    one.add_entries("a", [at(7, 1.0), at(8, 4.0)], 0.0)
    one.add_entries("b", [at(3, 2.0), at(5, 3.0)], 0.0)
    taken = one.next_entries(10, 0.0)
    assert times(taken) == [1.0, 2.0, 3.0]
    assert [entry.cursor for entry in taken] == [1, 2, 3]
    assert one.drain_journal() == (None, (FeedRun(1, "a", 7), FeedRun(3, "b", 5)))
    assert (one.read_cursor("a"), one.read_cursor("b")) == (8, 5)


def test_a_silent_feed_is_waited_for_only_briefly() -> None:
    """The limit is a fifth of a second."""
    one = merge()
    one.add_entries("a", [at(1, 1.0)], 10.0)
    assert one.next_entries(10, 10.0) == []
    assert one.ready_at() == pytest.approx(10.0 + HOLD_SECONDS)
    assert len(one.next_entries(10, 10.0 + HOLD_SECONDS)) == 1


def test_a_dead_feed_is_not_waited_for() -> None:
    one = merge()
    one.mark_down("b")
    one.add_entries("a", [at(1, 1.0)], 10.0)
    assert len(one.next_entries(10, 10.0)) == 1


def test_time_never_goes_back() -> None:
    """A late entry from a collector that was down gets the time of the entry before it."""
    one = merge()
    one.mark_down("b")
    one.add_entries("a", [at(1, 5.0)], 0.0)
    assert times(one.next_entries(10, 0.0)) == [5.0]
    one.add_entries("b", [at(1, 2.0)], 1.0)
    assert times(one.next_entries(10, 9.0)) == [5.0]


def test_a_second_feed_can_be_added_to_an_existing_state() -> None:
    """The first continues at its cursor, and the new one is read from its beginning."""
    one = merge(index=40)
    assert (one.read_cursor("a"), one.read_cursor("b")) == (40, 0)


def test_a_restart_follows_the_recorded_order_whatever_arrives_first() -> None:
    """It waits for the feed that is next in that order."""
    one = merge([FeedRun(1, "a", 1), FeedRun(2, "a", 2), FeedRun(3, "b", 9), FeedRun(4, "a", 3)], index=1)
    assert (one.read_cursor("a"), one.read_cursor("b")) == (1, 0)
    one.add_entries("a", [at(2, 5.0), at(3, 6.0), at(4, 7.0)], 0.0)
    assert times(one.next_entries(10, 0.0)) == [5.0]
    one.mark_down("b")
    assert one.next_entries(10, REPLAY_TIMEOUT_SECONDS - 1) == []
    one.add_entries("b", [at(9, 1.0)], 5.0)
    assert times(one.next_entries(2, 5.0)) == [5.0, 6.0]
    assert one.index == 4
    assert times(one.next_entries(10, 5.0)) == [7.0]


def test_a_recorded_order_that_cannot_be_followed_is_dropped() -> None:
    """If the other collector is not back within seconds, evaluation continues without it."""
    one = merge([FeedRun(1, "a", 1), FeedRun(2, "b", 1), FeedRun(3, "a", 2)], index=1)
    one.mark_down("b")
    one.add_entries("a", [at(2, 6.0)], 0.0)
    assert one.next_entries(10, 1.0) == []
    assert one.ready_at() == REPLAY_TIMEOUT_SECONDS
    assert [entry.cursor for entry in one.next_entries(10, REPLAY_TIMEOUT_SECONDS)] == [2]
    assert one.drain_journal() == (1, (FeedRun(2, "a", 2),))


RUNS = st.lists(st.tuples(st.integers(0, 30), st.integers(0, 2**32), st.integers(0, 3)), min_size=1, max_size=5)


@pytest.mark.slow
@settings(deadline=None, max_examples=200)
@given(
    gaps=st.lists(st.tuples(st.sampled_from(FEEDS), st.integers(0, 3)), max_size=40),
    restarts=RUNS,
)
def test_the_committed_order_survives_any_crash(
    gaps: list[tuple[str, int]], restarts: list[tuple[int, int, int]]
) -> None:
    """Runs of any length start from any older snapshot, and each entry is evaluated once."""
    entries: dict[str, list[FeedEntry]] = {name: [] for name in FEEDS}
    now = 0.0
    for name, gap in gaps:
        now += gap
        entries[name].append(at(len(entries[name]) * 2 + 1, now, host=f"{name}{len(entries[name])}"))
    known: dict[int, FeedRun] = {}
    committed: list[str] = []
    snapshots = [0]
    for length, seed, back in [*restarts, (10_000, 0, 0)]:
        start = snapshots[max(0, len(snapshots) - 1 - back)]
        evaluated = committed[:start]
        one = merge(list(known.values()), index=start)
        for taken, runs in run_merger(one, entries, random.Random(seed), length):
            evaluated += [entry.host for entry in taken]
            shared = min(len(evaluated), len(committed))
            assert evaluated[:shared] == committed[:shared]
            known |= {run.index: run for run in runs}
            if len(evaluated) > len(committed):
                committed = list(evaluated)
            snapshots.append(len(evaluated))
        snapshots = sorted({s for s in snapshots if s <= len(committed)})
    assert sorted(committed) == sorted(entry.host for found in entries.values() for entry in found)


def run_merger(one: FeedMerger, entries: dict[str, list[FeedEntry]], rng: random.Random, steps: int) -> Any:
    """Simulate one run: entries arrive in some order, and those that are ready are taken and recorded."""
    now = 0.0
    for _ in range(steps):
        now += rng.choice((0.0, 0.05, HOLD_SECONDS))
        name = rng.choice(FEEDS)
        more = [e for e in entries[name] if e.cursor > one.read_cursor(name)][: rng.randint(0, 3)]
        if now < REPLAY_TIMEOUT_SECONDS:
            one.add_entries(name, more, now)
        taken = one.next_entries(rng.randint(1, 4), min(now, REPLAY_TIMEOUT_SECONDS - 1))
        _, runs = one.drain_journal()
        yield taken, runs
        left = any(e.cursor > one.read_cursor(n) for n in FEEDS for e in entries[n]) or any(
            map(one.buffered_count, FEEDS)
        )
        if not left or now >= REPLAY_TIMEOUT_SECONDS:
            if steps < 10_000 or not left:
                return
            now = 0.0


class MemoryFeed:
    """A feed in memory, which ``away`` makes unavailable."""

    def __init__(self, entries: list[FeedEntry], rng: random.Random) -> None:
        self.entries, self.rng, self.away, self.gone = entries, rng, False, 0

    async def read(self, after: int, *, limit: int, wait_seconds: float) -> list[FeedEntry]:
        """Return a few entries after the cursor, sometimes with a delay."""
        await asyncio.sleep(self.rng.choice((0.0, 0.001, 0.01)))
        if self.away:
            raise FeedUnavailable("away")
        if self.gone > after:
            raise FeedGap(self.gone + 1)
        found = [one for one in self.entries if one.cursor > after][: self.rng.randint(1, 3)]
        if not found:
            await asyncio.sleep(wait_seconds)
        return found


def split_feeds(seed: int) -> dict[str, MemoryFeed]:
    """The timeline of test_engine dealt to two collectors."""
    words = [("trigger", "one"), ("ticket", "x"), ("update", "one"), ("trigger", "two"), ("calm", ""), ("calm", "")]
    rng = random.Random(seed)
    lists: dict[str, list[FeedEntry]] = {name: [] for name in FEEDS}
    for i, (word, name) in enumerate(words * 2):
        share = lists["a" if name == "one" else "b"]
        share.append(at(len(share) + 1, float(i), host=f"{word} {name}{i // len(words)}".strip()))
    return {name: MemoryFeed(found, rng) for name, found in lists.items()}


async def run_until_killed(database: EngineDatabase, feeds: dict[str, MemoryFeed], entries: int) -> Engine:
    """Run an engine until it has evaluated so many entries, then kill it."""
    feed = MergedFeed(dict(feeds), await database.run(database.merge_order))
    engine = await Engine.open(CfaConfig(), database, feed, ScriptedEvaluator, ("log",))
    engine.saver.is_snapshot_due = lambda: engine.progress.cursor % 5 == 0 or engine.progress.cursor >= entries  # type: ignore[method-assign]
    commit = engine.saver.save

    async def save_then_crash(*args: Any, **named: Any) -> None:
        await commit(*args, **named)
        if engine.progress.cursor >= entries:
            raise Killed

    engine.saver.save = save_then_crash  # type: ignore[method-assign]
    try:
        async with asyncio.timeout(60):
            await engine.run()
    except Killed:
        pass
    finally:
        await feed.close()
    return engine


@pytest.mark.proof(part="kills", ci=True)
@settings(deadline=None, max_examples=15)
@given(ends=st.lists(st.integers(1, 12), max_size=4), seed=st.integers(0, 1000))
def test_an_engine_with_two_feeds_sends_each_page_once_despite_repeated_kills(ends: list[int], seed: int) -> None:
    """The feeds' timing differs in every run."""

    async def restarts() -> None:
        with tempfile.TemporaryDirectory() as folder, EngineDatabase(Path(folder) / "s") as database:
            for number, end in enumerate([*ends, 12]):
                engine = await run_until_killed(database, split_feeds(seed + number), end)
                if engine.progress.cursor == 12:  # a further run would have nothing to read
                    break
            sent = sorted((page["incident"], page["event"], page["n"]) for page in database.pages(0.0))
            assert sent == sorted(
                [(f"i-{name}{n}", "trigger", 1) for name in ("one", "two") for n in (0, 1)]
                + [(f"i-one{n}", "update", 1) for n in (0, 1)]
            )

    asyncio.run(restarts())


async def test_evaluation_continues_while_one_collector_is_down(tmp_path: Path) -> None:
    """Its entries follow when it is back."""
    with EngineDatabase(tmp_path / "s") as database:
        feeds = split_feeds(1)
        feeds["b"].away = True
        engine = await run_until_killed(database, feeds, 4)
        assert {one.id for one in database.incidents()} == {"i-one0", "i-one1"}
        states = {one.url: (one.ok, one.error) for one in engine.feeds}
        assert states == {"a": (True, None), "b": (False, "away")}
        assert all(one.since is not None for one in engine.feeds)
        feeds["b"].away = False
        engine = await run_until_killed(database, feeds, 12)
        assert engine.progress.cursor == 12
        assert {one.id for one in database.incidents()} > {"i-two0", "i-two1"}


async def test_a_gap_in_one_feed_is_skipped(tmp_path: Path) -> None:
    """Entries that one collector no longer has are skipped; nothing else is."""
    with EngineDatabase(tmp_path / "s") as database:
        feeds = split_feeds(1)
        feeds["b"].gone = 2
        engine = await run_until_killed(database, feeds, 10)
        assert engine.progress.entries_evaluated == 10


async def test_the_feed_is_unavailable_when_all_collectors_are_down(tmp_path: Path) -> None:
    feeds = split_feeds(1)
    for share in feeds.values():
        share.away = True
    feed = MergedFeed(dict(feeds))
    with pytest.raises(FeedUnavailable, match="away"):
        await feed.read(0, limit=10, wait_seconds=5.0)
    await feed.close()
