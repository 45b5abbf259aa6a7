"""The engine, outbox and fallback routes are killed before and after each read, write and delivery.

Every call of the store and every send of a destination is a point at which a life may end, on either side of it. The points of
an undisturbed run are counted, and then one run is killed at each of them and started again on what it left behind.
"""

import asyncio
import contextlib
import tempfile
import time
from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from cfa.config import CfaConfig
from cfa.delivery.committing import dispatch as dispatch_module
from cfa.delivery.committing.dispatch import DeliveryMonitor
from cfa.delivery.destinations.port import DeliveryFailed
from cfa.delivery.planning.routes import Routes
from cfa.delivery.sending.outbox import Outbox
from cfa.engine.engine import Engine
from cfa.incidents.notification import Notification
from cfa.state.database import EngineDatabase
from fivenines_core.wire.series import FeedEntry
from tests.cfa.engine.scripted_runs import TIMELINE
from tests.cfa.shell_world import ScriptedEvaluator, eventually

CONFIG = CfaConfig.model_validate(
    {
        "destinations": [
            {"kind": "webhook", "url": "https://hook.test", "name": "hook", "severities": ["page", "ticket"]},
            {
                "kind": "webhook",
                "url": "https://shut.test",
                "name": "shut",
                "fallback": "chat",
                "fallback_after_attempts": 1,
                "broken_after_seconds": 1e6,
            },
            {"kind": "webhook", "url": "https://chat.test", "name": "chat", "severities": ["ticket"]},
        ],
        "routes": [{"to": ["hook", "shut"]}],
    }
)
SPEED = 100.0
"""The deliveries' clock goes so much faster, so that retries do not make the test wait."""


class Killed(BaseException):
    """The process is gone."""


class CrashPoints:
    """Counts crash points, and kills the run at the given one."""

    def __init__(self, ends_at: int | None = None) -> None:
        self.ends_at, self.count, self.dead = ends_at, 0, False
        self.last = ""

    def point(self, what: str) -> None:
        """Pass one crash point."""
        if self.dead:
            raise Killed
        self.count += 1
        if self.count == self.ends_at:
            self.dead, self.last = True, what
            raise Killed


class CrashingDatabase(EngineDatabase):
    """A store with a crash point before and after each call."""

    crash_points: CrashPoints

    async def run[T](self, work: Callable[..., T], *args: Any, **kwargs: Any) -> T:
        """Run the call, or crash."""
        name = getattr(work, "__name__", "?")
        self.crash_points.point(f"before {name}")
        done = await super().run(work, *args, **kwargs)
        self.crash_points.point(f"after {name}")
        return done


class CrashingDestination:
    """A destination outside the process, so that what it accepted survives a crash."""

    refresh_seconds: float | None = None

    def __init__(self, name: str, taken: list[str], crash_points: CrashPoints, *, is_down: bool = False) -> None:
        self.name, self.taken, self.crash_points, self.is_down = name, taken, crash_points, is_down

    async def send(self, notification: Notification, now: float) -> None:
        """Accept the notification, with a crash point before and after."""
        self.crash_points.point(f"before send {self.name}")
        await asyncio.sleep(0)
        if self.is_down:
            raise DeliveryFailed("HTTP 503")
        self.taken.append(notification.key)
        self.crash_points.point(f"after send {self.name}")

    async def close(self) -> None:
        """Nothing to close."""


class EndlessFeed:
    """The timeline, two entries at a time, after which it blocks.

    It continues only when the fallback has each page so far, because for a page that is already over it would get only
    a summary.
    """

    def __init__(self, fallback: list[str]) -> None:
        self.fallback = fallback

    async def read(self, after: int, *, limit: int, wait_seconds: float) -> list[FeedEntry]:
        """Return the entries after the cursor."""
        paged = [one.host.split()[1] for one in TIMELINE[:after] if one.host.startswith("trigger")]
        await eventually(lambda: all(f"i-{name}/trigger/1" in self.fallback for name in paged), 30)
        found = [one for one in TIMELINE if one.cursor > after][:2]
        if not found:
            await asyncio.sleep(wait_seconds)
        return found


class World:
    """What outlives a process: its file and the destinations."""

    def __init__(self, folder: Path) -> None:
        self.path = folder / "s"
        self.taken: dict[str, list[str]] = {name: [] for name in ("log", "hook", "shut", "chat")}
        self.in_doubt: dict[str, set[str]] = {name: set() for name in self.taken}
        """What a destination had taken when the life ended, without a mark in the file."""

    async def run_until_killed(self, crash_points: CrashPoints) -> ScriptedEvaluator | None:
        """Run until killed (None), or until everything is evaluated and delivered."""
        with CrashingDatabase(self.path) as database:
            database.crash_points = crash_points
            engine = None
            try:
                engine = await Engine.open(
                    CONFIG,
                    database,
                    EndlessFeed(self.taken["chat"]),
                    ScriptedEvaluator,
                    Routes.from_config(CONFIG.destinations, CONFIG.routes),
                )
                places = [CrashingDestination(n, t, crash_points, is_down=n == "shut") for n, t in self.taken.items()]
                began = time.time()
                clock = lambda: began + (time.time() - began) * SPEED  # noqa: E731
                outbox = Outbox(database, places, clock=clock, monotonic=clock, jitter=lambda: 0.0)
                engine.committer.wake = outbox.wake
                monitor = DeliveryMonitor(CONFIG, database, outbox, engine.committer, clock=clock)
                work = (engine.run(), outbox.run(), monitor.run())
                await self._until_delivered(database, engine, outbox, [asyncio.ensure_future(one) for one in work])
            except Killed, BaseExceptionGroup:
                if not crash_points.dead:
                    raise
                return None
            assert isinstance(engine.evaluator, ScriptedEvaluator)
            return engine.evaluator

    async def _until_delivered(
        self, database: EngineDatabase, engine: Engine, outbox: Outbox, tasks: list[asyncio.Future[None]]
    ) -> None:
        try:
            async with asyncio.timeout(30):
                while not (engine.progress.cursor == len(TIMELINE) and self._all_delivered(database)):
                    for task in tasks:
                        if task.done():
                            task.result()
                    outbox.wake()
                    await asyncio.sleep(0.002)
        finally:
            for task in tasks:
                task.cancel()
            ends = await asyncio.gather(*tasks, return_exceptions=True)
        for end in ends:
            if isinstance(end, (Killed, BaseExceptionGroup)):
                raise end

    def note_possible_repeats(self) -> None:
        """Note which deliveries may be repeated. Call it between two runs."""
        with EngineDatabase(self.path) as database:
            for name, taken in self.taken.items():
                self.in_doubt[name] = {one.notification.key for one in database.waiting(name)} & set(taken)

    def _all_delivered(self, database: EngineDatabase) -> bool:
        rows = database._db.execute("SELECT destination, delivered_at FROM outbox").fetchall()
        waits = {name for name, delivered_at in rows if delivered_at is None}
        followed = sum(name == "chat" for name, _ in rows) == 6
        return waits <= {"shut"} and followed


async def run_with_crash(at: int | None) -> tuple[CrashPoints, World, ScriptedEvaluator]:
    """Run until killed at this point, if there is one, and then run again to the end."""
    with tempfile.TemporaryDirectory() as folder:
        world, crash_points = World(Path(folder)), CrashPoints(at)
        evaluator = await world.run_until_killed(crash_points)
        if evaluator is None:
            world.note_possible_repeats()
            evaluator = await world.run_until_killed(CrashPoints())
            assert evaluator is not None
        with EngineDatabase(world.path) as database, contextlib.suppress(KeyError):
            ids = [(one["incident"], one["event"], one["n"], one["destination"]) for one in database.pages(0.0)]
            assert len(ids) == len(set(ids)) == 6 * 4
            assert {one.id: one.state for one in database.incidents()} == dict.fromkeys(
                ("i-one", "i-two", "i-three"), "closed"
            )
        return crash_points, world, evaluator


def check(crash_points: CrashPoints, world: World, evaluator: ScriptedEvaluator, baseline: ScriptedEvaluator) -> None:
    """Assert that all arrived in order, and that only messages delivered but not yet marked were repeated."""
    where = f"killed {crash_points.last} (point {crash_points.ends_at})"
    assert evaluator.snapshot() == baseline.snapshot(), where
    pages = {"i-one": ["trigger", "update", "resolve"], "i-two": ["trigger", "update", "resolve"]}
    for name in ("log", "hook", "chat"):
        taken = world.taken[name]
        for incident, words in pages.items():
            mine = [key.split("/")[1] for key in taken if key.startswith(f"{incident}/")]
            assert list(dict.fromkeys(mine)) == words, where
        twice = {key for key, times in Counter(taken).items() if times > 1}
        assert max(Counter(taken).values()) <= 2, where
        assert twice <= world.in_doubt[name], where
    tickets = [key for key in world.taken["hook"] if key.startswith("i-three/")]
    assert list(dict.fromkeys(tickets)) == ["i-three/ticket/1", "i-three/ticket/2"], where
    assert world.taken["shut"] == []


@pytest.fixture(autouse=True)
def _fast(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(dispatch_module, "POLL_SECONDS", 0.005)
    monkeypatch.setattr(dispatch_module, "MAX_POLL_SECONDS", 0.005)


@pytest.mark.slow
async def test_a_kill_at_a_sample_of_points_neither_loses_nor_repeats_a_message() -> None:
    baseline = await run_with_crash(None)
    for at in range(3, baseline[0].count, max(1, baseline[0].count // 25)):
        crash_points, world, evaluator = await run_with_crash(at)
        check(crash_points, world, evaluator, baseline[2])


@pytest.mark.proof(part="kills")
async def test_a_kill_at_any_point_neither_loses_nor_repeats_a_message() -> None:
    baseline = await run_with_crash(None)
    assert baseline[0].count > 100
    for at in range(1, baseline[0].count + 1):
        crash_points, world, evaluator = await run_with_crash(at)
        check(crash_points, world, evaluator, baseline[2])
