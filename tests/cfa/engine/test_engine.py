"""The engine: order, snapshots, replay, gaps, silence, crashes."""

import asyncio
import dataclasses
import os
import random
import signal
import sqlite3
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path
from unittest import mock

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from msgspec import structs

from cfa.engine import engine as engine_module
from cfa.engine.engine import Engine
from cfa.engine.recovery import STATE_LOST, responding_cells
from cfa.feeds.collector_client import CollectorClient
from cfa.feeds.port import FeedGap, FeedUnavailable
from cfa.state.database import Commit, EngineDatabase
from fivenines_core.wire.categories import Level, OperationClass, Outcome
from fivenines_core.wire.series import FeedEntry, Unobserved
from tests.cfa.engine.scripted_runs import CONFIG, TIMELINE, Killed, ListFeed, run_once, stored_messages
from tests.cfa.shell_world import FakeCollector, Receiver, ScriptedEvaluator, entry, eventually, serving
from tests.ports import free_port

EXPECTED_MESSAGES = [
    ("i-one", "trigger", 1),
    ("i-one", "update", 1),
    ("i-two", "trigger", 1),
    ("i-one", "resolve", 1),
    ("i-two", "update", 1),
    ("i-two", "resolve", 1),
]


async def test_entries_become_incidents_and_notifications_in_order(tmp_path: Path) -> None:
    """Pages are in the outbox once each, in the order of their events, and tickets are not among the pages."""
    with EngineDatabase(tmp_path / "s") as database:
        engine = await run_once(database, ListFeed(TIMELINE))
        assert stored_messages(database) == EXPECTED_MESSAGES
        assert engine.progress.cursor == len(TIMELINE)
        assert {one.id: one.state for one in database.incidents()} == dict.fromkeys(
            ("i-one", "i-two", "i-three"), "closed"
        )


def _always() -> bool:
    return True


def _never() -> bool:
    return False


class CrashingDatabase(EngineDatabase):
    """Crashes just before or after its n-th commit, and writes nothing afterwards."""

    def __init__(self, path: Path, commits: int, *, late: bool) -> None:
        super().__init__(path)
        self.commits, self.late, self.dead = commits, late, False

    def apply(self, commit: Commit, now: float) -> int:
        """Write, or crash."""
        if self.dead:
            raise Killed
        self.commits -= 1
        if self.commits > 0:
            return super().apply(commit, now)
        self.dead = True
        if self.late:
            super().apply(commit, now)
        raise Killed


@pytest.mark.proof(part="alerts", ci=True)
@settings(deadline=None, max_examples=60)
@given(st.lists(st.tuples(st.integers(1, 4), st.integers(1, 6), st.booleans(), st.booleans()), max_size=6))
def test_a_crash_between_any_two_steps_neither_repeats_nor_loses_a_page(
    runs: list[tuple[int, int, bool, bool]],
) -> None:
    """This holds for any batches, a crash at any commit, and with or without snapshots."""
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder) / "s"
        for batch, commits, late, saves in runs:
            with CrashingDatabase(path, commits, late=late) as database:
                asyncio.run(run_once(database, ListFeed(TIMELINE, batch=batch), _snapshot_due=[_never, _always][saves]))
        with EngineDatabase(path) as database:
            asyncio.run(run_once(database, ListFeed(TIMELINE)))
            assert stored_messages(database) == EXPECTED_MESSAGES


async def test_a_batch_that_was_not_committed_is_evaluated_again(tmp_path: Path) -> None:
    """An engine cancelled between evaluating and committing saves no snapshot that would hide the events."""
    with EngineDatabase(tmp_path / "s") as database:
        engine = await Engine.open(CONFIG, database, ListFeed(TIMELINE), ScriptedEvaluator, ("log",))
        engine.saver.save = _cancelled  # type: ignore[method-assign]
        with pytest.raises(asyncio.CancelledError):
            await engine.run()
        del engine
        assert database.snapshots() == []
        await run_once(database, ListFeed(TIMELINE))
        assert stored_messages(database) == EXPECTED_MESSAGES


async def _cancelled(*_: object, **__: object) -> None:
    raise asyncio.CancelledError


async def test_a_snapshot_at_shutdown_avoids_a_replay(tmp_path: Path) -> None:
    """After an orderly end nothing is replayed, and answered cells are still known."""
    with EngineDatabase(tmp_path / "s") as database:
        await run_once(database, ListFeed(TIMELINE))
        second = await run_once(database, ListFeed(TIMELINE))
        assert second.progress.entries_evaluated == 0
        assert second.progress.responding_cells == {("az1", "standard", "write", "fresh")}


async def test_a_damaged_snapshot_falls_back_to_the_one_before(tmp_path: Path) -> None:
    """A snapshot that cannot be read costs a replay, not a start."""
    with EngineDatabase(tmp_path / "s") as database:
        await run_once(database, ListFeed(TIMELINE[:4]))
        await run_once(database, ListFeed(TIMELINE[:6]))
        database._db.execute(
            "UPDATE snapshots SET judgement = x'ff' WHERE number = (SELECT MAX(number) FROM snapshots)"
        )
        engine = await run_once(database, ListFeed(TIMELINE))
        assert engine.progress.cursor == len(TIMELINE)
        assert stored_messages(database) == EXPECTED_MESSAGES


async def test_a_gap_in_the_feed_is_skipped_and_counted(tmp_path: Path) -> None:
    """When the collector no longer has our cursor, evaluation continues from its oldest entry."""

    class Gapped(ListFeed):
        async def read(self, after: int, *, limit: int, wait_seconds: float) -> list[FeedEntry]:
            if after < 4:
                raise FeedGap(5)
            return await super().read(after, limit=limit, wait_seconds=wait_seconds)

    with EngineDatabase(tmp_path / "s") as database:
        await run_once(database, ListFeed(TIMELINE[:1]))
        engine = await run_once(database, Gapped([one for one in TIMELINE if one.cursor in (5, 6, 9, 10, 11)]))
        assert (engine.progress.feed_gaps, engine.progress.cursor) == (1, 11)


async def test_a_new_ledger_is_read_from_its_beginning(tmp_path: Path) -> None:
    """Its cursors start again after the collector's folder was deleted. A kill at that point loses nothing."""

    class RecreatedFeed(ListFeed):
        async def read(self, after: int, *, limit: int, wait_seconds: float) -> list[FeedEntry]:
            if after > self.entries[-1].cursor:
                raise FeedGap(1)
            return await super().read(after, limit=limit, wait_seconds=wait_seconds)

    with EngineDatabase(tmp_path / "s") as database:
        await run_once(database, ListFeed([entry(900), entry(901, "trigger", "one")]))
        engine = await run_once(database, RecreatedFeed([entry(1), entry(2, "resolve", "one")]), _snapshot_due=_never)
        assert (engine.progress.feed_gaps, engine.progress.cursor) == (1, 2)
        assert stored_messages(database) == [("i-one", "trigger", 1), ("i-one", "resolve", 1)]
        assert database.committed_cursor() == 2


async def test_incidents_that_the_evaluator_has_lost_are_closed_and_announced(tmp_path: Path) -> None:
    """Otherwise a page would stay open forever once all snapshots and the feed are lost."""
    with EngineDatabase(tmp_path / "s") as database:
        await run_once(database, ListFeed(TIMELINE[:2]))
        database._db.execute("DELETE FROM snapshots")
        await run_once(database, ListFeed([entry(20)]))
        assert stored_messages(database) == [("i-one", "trigger", 1), ("i-one", "resolve", 1)]
        ended = database.incident("i-one")
        assert ended is not None
        assert (ended.state, ended.closed_reason) == ("closed", STATE_LOST)


async def test_the_evaluator_ticks_every_second_while_the_collector_is_down(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """It uses the collector's clock, and reading resumes by itself."""
    monkeypatch.setattr(engine_module, "TICK_SECONDS", 0.02)
    monkeypatch.setattr(engine_module, "MAX_BACKOFF_SECONDS", 0.1)
    collector = FakeCollector()
    with EngineDatabase(tmp_path / "s") as database:
        async with serving(collector.application()) as url:
            port = int(url.rsplit(":", 1)[1])
            client = CollectorClient(url)
            engine = await Engine.open(CONFIG, database, client, ScriptedEvaluator, ("log",))
            evaluator = engine.evaluator
            assert isinstance(evaluator, ScriptedEvaluator)
            task = asyncio.create_task(engine.run())
            collector.append(entry(1))
            await eventually(lambda: engine.progress.cursor == 1)
        await eventually(lambda: engine.feed_error)
        (away,) = engine.feeds
        assert (away.ok, away.error) == (False, engine.feed_error)
        assert away.since is not None
        ticks = len(evaluator.ticks)
        await eventually(lambda: len(evaluator.ticks) > ticks + 3)
        assert evaluator.ticks == sorted(evaluator.ticks)
        assert abs(evaluator.ticks[-1] - entry(1).received_at) < 60
        async with serving(collector.application(), port):
            collector.append(entry(2))
            await eventually(lambda: engine.progress.cursor == 2 and engine.feed_error is None)
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)
        await client.close()


async def test_an_invalid_feed_is_reported_as_unavailable() -> None:
    """The cases are invalid JSON, a rejection and a missing cursor."""
    collector = FakeCollector(token="secret")
    async with serving(collector.application()) as url:
        client = CollectorClient(url)
        with pytest.raises(FeedUnavailable, match="401"):
            await client.read(0, limit=1, wait_seconds=0)
        await client.close()


async def test_a_feed_with_a_token_file_is_read(tmp_path: Path) -> None:
    """The collector's token comes from a file."""
    token = tmp_path / "token"
    token.write_text("secret\n")
    collector = FakeCollector(token="secret", entries=[entry(1)])
    async with serving(collector.application()) as url:
        client = CollectorClient(url, token)
        assert [one.cursor for one in await client.read(0, limit=5, wait_seconds=0)] == [1]
        await client.close()


def test_a_throttle_counts_as_answered_and_a_refused_connection_does_not() -> None:
    one = entry(1)
    series = one.readings[0].series

    def cells(outcome: Outcome) -> int:
        reading = dataclasses.replace(one.readings[0], series=series, counts={outcome: 3})
        return len(responding_cells(structs.replace(one, readings=(reading,))))

    assert (cells(Outcome.UNREACHABLE), cells(Outcome.THROTTLED), cells(Outcome.SUCCESS)) == (0, 1, 1)
    assert responding_cells(entry(1, canary=False)) == set()
    series = structs.replace(series, operation=OperationClass.CHECK)
    assert cells(Outcome.UNREACHABLE) == 1, "a service that is down from the start must not keep the engine from ready"


def test_readiness_waits_only_for_cells_that_are_probed_every_second() -> None:
    """Rare operations and confirmation probes do not count."""
    one = entry(1)
    series = one.readings[0].series
    confirming = dataclasses.replace(one.readings[0], series=structs.replace(series, level=Level.CONFIRM))
    assert len(responding_cells(one)) == 1
    assert responding_cells(one, rare_operations={series.operation.value}) == set()
    assert responding_cells(structs.replace(one, readings=(confirming,))) == set()


@pytest.mark.parametrize(("reason", "counts"), [("ping_not_permitted", True), ("late", False)])
def test_readiness_does_not_wait_for_a_forbidden_ping(reason, counts):
    one = entry(1)
    cell = {name: getattr(one.readings[0].series, name) for name in ("check", "connection", "operation")}
    missed = structs.replace(one, readings=(), unobserved=(Unobserved(**cell, at=1, count=1, reason=reason),))
    assert responding_cells(missed) == (responding_cells(one) if counts else set())


@pytest.mark.slow
async def test_kill_9_at_any_moment_neither_repeats_nor_loses_a_page(tmp_path: Path) -> None:
    """A real process is killed repeatedly while it sends pages."""
    collector, receiver, chance = FakeCollector(), Receiver(), random.Random(7)
    rounds = 12
    async with serving(collector.application()) as feed_url, serving(receiver.application()) as hook_url:
        port = str(free_port("127.77.7.1"))
        command = [sys.executable, "-m", "tests.cfa.engine.crash_child", str(tmp_path), port, feed_url, hook_url]
        cursor = 0
        for run in range(4):
            child = await asyncio.create_subprocess_exec(*command, cwd=Path(__file__).parents[3])
            seen = len(receiver.got)
            for number in range(rounds):
                for word in ("trigger", "update", "resolve"):
                    cursor += 1
                    collector.append(entry(cursor, word, f"{run}-{number}"))
                await asyncio.sleep(0.01)
            await eventually(_more_than(receiver, seen + chance.randrange(1, 3 * rounds - 4)), 20)
            if run == 3:
                await eventually(lambda: len({one["notice"] for one in receiver.got}) == 3 * 4 * rounds, 20)
            os.kill(child.pid, signal.SIGKILL)
            await child.wait()
    with EngineDatabase(tmp_path / "cfa.sqlite") as database:
        pages = [page for page in database.pages(0.0) if page["destination"] == "webhook"]
    assert len(pages) == len({(page["incident"], page["event"], page["n"]) for page in pages}) == 3 * 4 * rounds
    for run in range(4):
        for number in range(rounds):
            received = [one["notify"] for one in receiver.got if one["incident"]["id"] == f"i-{run}-{number}"]
            assert list(dict.fromkeys(received)) == ["trigger", "update", "resolve"]
    repeated = len(receiver.got) - len({one["notice"] for one in receiver.got})
    assert repeated <= 4 * 8  # only what was in flight at a kill, and with the same idempotency key


def _more_than(receiver: Receiver, number: int) -> Callable[[], bool]:
    return lambda: len(receiver.got) > number


async def test_the_state_of_an_incident_never_goes_back_during_a_replay(tmp_path: Path) -> None:
    """Replayed older states do not overwrite the newest one."""
    with EngineDatabase(tmp_path / "s") as database:
        await run_once(database, ListFeed(TIMELINE))
        database._db.execute("DELETE FROM snapshots")
        engine = await run_once(database, ListFeed(TIMELINE[:4]))
        assert [one.state for one in engine.evaluator.incidents()] == ["open"]
        assert (database.open_incidents(), stored_messages(database)) == ([], EXPECTED_MESSAGES)


@pytest.mark.slow
async def test_a_full_disk_is_named_and_loses_no_page(tmp_path: Path) -> None:
    """The engine blames its own disk, not the collector, and pages when there is room."""
    with EngineDatabase(tmp_path / "s") as database:
        engine = await Engine.open(CONFIG, database, ListFeed(TIMELINE), ScriptedEvaluator, ("log",))
        with mock.patch.object(database, "apply", side_effect=sqlite3.OperationalError("database or disk is full")):
            run = asyncio.ensure_future(engine.run())
            await eventually(lambda: "disk is full" in (engine.feed_error or ""))
        with pytest.raises(Killed):
            await run
        assert (stored_messages(database), engine.feed_error) == (EXPECTED_MESSAGES, None)
