"""Running the engine over a scripted feed."""

from typing import Any

from cfa.config import CfaConfig
from cfa.engine.engine import Engine
from cfa.state.database import StateStore
from fivenines_core.wire.series import FeedEntry
from tests.cfa.shell_world import ScriptedJudgement, entry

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
    """A feed in memory that ends the life of its reader when it is used up."""

    def __init__(self, entries: list[FeedEntry], *, batch: int = 3) -> None:
        self.entries, self.batch = entries, batch

    async def read(self, after: int, *, limit: int, wait_seconds: float) -> list[FeedEntry]:
        """What comes after the cursor."""
        found = [one for one in self.entries if one.cursor > after][: self.batch]
        if not found:
            raise Killed
        return found


async def live_once(store: StateStore, feed: ListFeed, **changes: Any) -> Engine:
    """One life of an engine, ended without any farewell."""
    engine = await Engine.open(CONFIG, store, feed, ScriptedJudgement, ("log",))
    for name, value in changes.items():
        setattr(engine, name, value)
    try:
        await engine.run()
    except Killed:
        return engine
    raise AssertionError("the feed ends every life")


def told(store: StateStore) -> list[tuple[str, str, int]]:
    return [(page["incident"], page["event"], page["n"]) for page in reversed(store.pages(0.0))]
