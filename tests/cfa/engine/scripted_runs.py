"""Running the engine over a scripted feed."""

from typing import Any

from cfa.config import CfaConfig
from cfa.engine.engine import Engine
from cfa.state.database import EngineDatabase
from fivenines_core.wire.series import FeedEntry
from tests.cfa.shell_world import ScriptedEvaluator, entry

CONFIG = CfaConfig()
TIMELINE = [
    entry(cursor, word, name)
    for cursor, (word, name) in enumerate(
        [
            ("calm", ""),
            ("trigger", "one"),
            ("calm", ""),
            ("update", "one"),
            ("ticket", "three"),
            ("trigger", "two"),
            ("resolve", "one"),
            ("update", "two"),
            ("resolve", "three"),
            ("resolve", "two"),
            ("calm", ""),
        ],
        start=1,
    )
]


class Killed(BaseException):
    """The process is gone."""


class ListFeed:
    """A feed in memory that kills its reader after the last entry."""

    def __init__(self, entries: list[FeedEntry], *, batch: int = 3) -> None:
        self.entries, self.batch = entries, batch

    async def read(self, after: int, *, limit: int, wait_seconds: float) -> list[FeedEntry]:
        """Return the entries after the cursor."""
        found = [one for one in self.entries if one.cursor > after][: self.batch]
        if not found:
            raise Killed
        return found


async def run_once(database: EngineDatabase, feed: ListFeed, **changes: Any) -> Engine:
    """Run an engine until it is killed, without a final snapshot."""
    engine = await Engine.open(CONFIG, database, feed, ScriptedEvaluator, ("log",))
    for name, value in changes.items():
        setattr(engine, name, value)
    try:
        await engine.run()
    except Killed:
        return engine
    raise AssertionError("the feed ends every life")


def stored_messages(database: EngineDatabase) -> list[tuple[str, str, int]]:
    return [(page["incident"], page["event"], page["n"]) for page in reversed(database.pages(0.0))]
