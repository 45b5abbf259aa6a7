"""A stand-in deployment pipeline for drills (shell).

It polls the alarm engine's deployment gate, which decides from the probe results whether a new software version should
be promoted, rolled back or held.
"""

import asyncio
import contextlib

from fivenines.clients.alarm_engine import EngineUnreachable
from fivenines.practice.drills.environment import AlarmEngineApi
from fivenines.practice.drills.watch import Progress

BAKE_SECONDS = 15.0
"""How long the gate must observe a new version before it may promote it."""
POLL_SECONDS = 1.0


class DeploymentPipeline:
    """Polls the gate as a real pipeline would. ``decisions`` holds the gate's latest decision for each version."""

    def __init__(self, alarm_engine: AlarmEngineApi, progress: Progress) -> None:
        self._alarm_engine, self._progress = alarm_engine, progress
        self.decisions: dict[str, str] = {}

    async def wait_for_rollback(self, version: str, since: float, finished: asyncio.Event) -> None:
        """Return when the gate decides to roll the version back, or otherwise when the drill has finished."""
        query = {"service": "store", "version": version, "since": since, "bake": BAKE_SECONDS}
        while not finished.is_set():
            with contextlib.suppress(EngineUnreachable):
                response = await asyncio.to_thread(self._alarm_engine.gate, query)
                decision = self.decisions[version] = response["decision"]
                if decision != "hold":
                    self._progress(
                        f"gate after {response['at'] - since:.0f} s: {decision} {version}: {response['reason']}"
                    )
                    if decision == "promote":
                        await finished.wait()
                    return
            await asyncio.sleep(POLL_SECONDS)
