"""The delivery worker sends nothing twice only if callers of the database go on in the order of their calls."""

import asyncio
from concurrent.futures import ThreadPoolExecutor, wait
from threading import Event

from cfa.state.database import EngineDatabase


class QuickThread(ThreadPoolExecutor):
    """Once ``is_quick``, it gives each call time to finish before its caller goes on, as a busy machine may."""

    is_quick = False

    def submit(self, *args):
        """Submit a call."""
        future = super().submit(*args)
        if self.is_quick:
            wait([future], timeout=0.05)
        return future


async def test_a_quick_call_does_not_overtake_an_earlier_one(tmp_path):
    went_on = []
    with EngineDatabase(tmp_path / "state") as database:
        thread = database._thread = QuickThread(max_workers=1)
        may_finish = Event()

        async def earlier():
            await database.run(may_finish.wait)
            went_on.append("earlier")

        async def later():
            thread.is_quick = True
            may_finish.set()
            await database.run(database.open_incidents)
            went_on.append("later")

        await asyncio.gather(earlier(), later())
    assert went_on == ["earlier", "later"]
