"""A drill's deployment pipeline: it asks the gate about a version until the gate decides (shell)."""

import asyncio
import contextlib

from fivenines.clients.alarm_engine import Unreachable
from fivenines.drills.ground import Judgement
from fivenines.drills.watch import Progress

BAKE_SECONDS = 15.0
POLL_SECONDS = 1.0


class Pipeline:
    """``decisions``: the gate's last answer for each version."""

    def __init__(self, judgement: Judgement, progress: Progress) -> None:
        self._judgement, self._progress = judgement, progress
        self.decisions: dict[str, str] = {}

    async def until_rolled_back(self, version: str, since: float, finished: asyncio.Event) -> None:
        """Returns when the answer is roll back. Any other version stays until the drill is finished."""
        query = {"service": "store", "version": version, "since": since, "bake": BAKE_SECONDS}
        while not finished.is_set():
            with contextlib.suppress(Unreachable):
                answer = await asyncio.to_thread(self._judgement.gate, query)
                decision = self.decisions[version] = answer["decision"]
                if decision != "hold":
                    self._progress(f"gate after {answer['at'] - since:.0f} s: {decision} {version}: {answer['reason']}")
                    if decision == "promote":
                        await finished.wait()
                    return
            await asyncio.sleep(POLL_SECONDS)
