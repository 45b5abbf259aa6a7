"""A fake collector, and helpers that run and interrupt the bulk runner."""

import asyncio
import contextlib
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np

from cfa.config import CfaConfig
from cfa.delivery.committing.commit import Committer
from cfa.delivery.planning.planner import Planner
from cfa.delivery.planning.routes import Routes
from cfa.dynamodb.bulk.runner import CounterPipeline
from cfa.dynamodb.bulk.source import Entry
from cfa.dynamodb.tables.views import table_view
from cfa.feeds.port import FeedGap
from cfa.migrations.database.steps import migrate
from cfa.state.database import EngineDatabase
from cfa.statistics.objective import Objective
from fivenines_core.dynamodb.column_batch import Frame, Increments
from tests.cfa.dynamodb.tables.feeding import BEGIN, FeedBuilder

TABLES = 60
ROUTES = Routes.everywhere(("log", "webhook"))


class Crashed(BaseException):
    """Simulates kill -9, so nothing may catch it."""


class Collector:
    """Serves its entries a few at a time, and then blocks forever."""

    def __init__(self, entries: list[Entry], feeding: FeedBuilder) -> None:
        self.entries, self.feeding = entries, feeding
        self.ended = asyncio.Event()
        self.oldest = 1

    async def read(self, after: int, wait_seconds: float) -> list[Entry]:
        """Return the next entries, like the HTTP source."""
        if after < self.oldest - 1:
            raise FeedGap(self.oldest)
        found = [entry for entry in self.entries if entry[0].cursor > after][:3]
        if not found:
            self.ended.set()
            await asyncio.Event().wait()
        return found

    async def series(self, first: int) -> Frame | None:
        """Return ten series names at a time."""
        return self.feeding.names(first, 10)


def committer_of(database: EngineDatabase) -> Committer:
    """A new process's committer, which notifies the log and a webhook."""
    return Committer(database, Planner(ROUTES, "local"), clock=lambda: BEGIN + 80.0)


def story(*sources: str, ahead: int = 0) -> tuple[list[Entry], FeedBuilder]:
    """Return entries in which a table fails for a minute and recovers.

    There are two entries a tick, counted by customers unless another vantage is given. ``ahead``: the number of entries
    for which all clocks are an hour ahead.
    """
    feeding, rng, entries = FeedBuilder(), np.random.default_rng(2), []
    for source in sources or ("customer",):
        feeding.register([f"orders-{n}" for n in range(TABLES)], source)
    numbers = np.arange(2 * TABLES * max(1, len(sources)), dtype=np.uint32)
    for n in range(34):
        at = BEGIN + 5 * n + 1.0 + 3600 * (n < ahead)
        fails = np.where((numbers // 2 % TABLES == 7) & (6 <= n < 18), 1.0, 0.0)
        bad = rng.binomial(40, fails).astype(np.uint32)
        entries.append(
            feeding.dense_entry(at, [Increments("success", numbers, 40 - bad), Increments("timeout", numbers, bad)])
        )
    return entries, feeding


async def run_pipeline(
    folder: Path, collector: Collector, break_it: Callable[[CounterPipeline], None] = lambda _: None
) -> CounterPipeline:
    """Run the bulk runner once, until the feed ends or it crashes."""
    with EngineDatabase(folder / "cfa.sqlite") as database:
        database.migrate(partial(migrate, config=CfaConfig()))
        settings = ("local", Objective(0.9999, {}), 1.0, None)
        pipeline = await CounterPipeline.open(folder / "tables", database, collector, settings, committer_of(database))
        break_it(pipeline)
        collector.ended.clear()
        running, ended = asyncio.ensure_future(pipeline.run()), asyncio.ensure_future(collector.ended.wait())
        await asyncio.wait({running, ended}, return_when=asyncio.FIRST_COMPLETED)
        ended.cancel()
        running.cancel()
        with contextlib.suppress(asyncio.CancelledError, Crashed):
            await running
        return pipeline


def crash_after(left: int) -> Callable[[CounterPipeline], None]:
    """Make a runner crash after so many steps, before or after a commit, a checkpoint or a tick."""

    def dies(work: Callable[..., Any]) -> Callable[..., Any]:
        def counted(*args: Any, **more: Any) -> Any:
            step()
            found = work(*args, **more)
            step()
            return found

        return counted

    def step() -> None:
        nonlocal left
        left -= 1
        if left == 0:
            raise Crashed

    def break_it(pipeline: CounterPipeline) -> None:
        pipeline._checkpoints.write = dies(pipeline._checkpoints.write)  # type: ignore[method-assign]
        pipeline._database.apply = dies(pipeline._database.apply)  # type: ignore[method-assign]
        pipeline.counter_set.tick = dies(pipeline.counter_set.tick)  # type: ignore[method-assign]

    return break_it


def outcome(folder: Path, pipeline: CounterPipeline) -> dict[str, Any]:
    """Return the notifications, the stored incidents and the tables' figures."""
    with EngineDatabase(folder / "cfa.sqlite") as database:
        sent = [(p["incident"], p["event"], p["n"], p["destination"]) for p in database.pages(0.0)]
        incidents = [one.to_json() for one in database.incidents()]
    views = [table_view(pipeline.counter_set, subject) for subject in range(TABLES)]
    return {"told": sorted(sent), "incidents": incidents, "views": views, "cursor": pipeline.counter_set.cursor}
