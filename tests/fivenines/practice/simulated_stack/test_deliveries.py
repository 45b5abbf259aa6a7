"""The whole alarm engine in virtual time: ten minutes of an unanswered page cost nothing."""

import asyncio
import time
from pathlib import Path
from typing import Any

import pytest

from cfa.config import CfaConfig
from cfa.delivery.destinations.port import DeliveryFailed
from cfa.process import Ports, build
from cfa.state.database import EngineDatabase
from fivenines.practice.simulated_store.clock_patching import patched_clocks
from fivenines.practice.simulated_store.loop import STARTS_AT
from fivenines.practice.simulated_store.networked_loop import NetworkedLoop
from tests.cfa.shell_world import EPOCH, ScriptedEvaluator, entry

PLACES = (
    {"name": "oncall", "fallback": "chat", "fallback_after_seconds": 60, "fallback_after_attempts": 99},
    {"name": "chat", "severities": ["ticket"]},
    {"name": "boss", "severities": ["ticket"]},
)


class OnePage:
    """A feed that opens a page at once, and then says nothing."""

    async def read(self, after: int, *, limit: int, wait_seconds: float) -> list[Any]:
        """See the port."""
        if after < 2:
            return [entry(1), entry(2, "trigger", "one")]
        await asyncio.sleep(wait_seconds)
        return []


class RecordingDestination:
    """Records when it got the page. The on-call destination rejects everything."""

    refresh_seconds = None

    def __init__(self, name: str, received_at: dict[str, int]) -> None:
        self.name, self._received_at = name, received_at

    async def send(self, notice: Any, now: float) -> None:
        """See the port."""
        if self.name == "oncall":
            raise DeliveryFailed("HTTP 503")
        if notice.incident.id == "i-one":
            self._received_at[self.name] = round(now - notice.incident.paged_at)

    async def close(self) -> None:
        """See the port."""


async def run_engine(folder: Path) -> dict[str, int]:
    """Run an engine, and return which destinations got the page, and after how many seconds."""
    received_at: dict[str, int] = {}

    async def collectors(*_: object) -> Any:
        return OnePage()

    config = CfaConfig.model_validate(
        {
            "data_dir": folder,
            "destinations": [{"kind": "webhook", "url": f"https://{place['name']}.test", **place} for place in PLACES],
            "escalations": [{"after_seconds": 600, "to": ["boss"]}],
        }
    )
    ports = Ports(
        internal_problems=lambda *_: {},
        evaluator_class=ScriptedEvaluator,
        collectors=collectors,
        destinations=lambda _: [RecordingDestination(name, received_at) for name in ("log", "oncall", "chat", "boss")],
        clock=time.time,
        monotonic=time.monotonic,
    )
    with EngineDatabase(folder / "cfa.sqlite") as database:
        async with build(config, database, ports) as built:
            running = asyncio.create_task(built.run())
            await asyncio.sleep(900)
            running.cancel()
            await asyncio.wait([running])
    return received_at


@pytest.mark.slow
def test_a_page_takes_its_fallback_and_its_escalation_in_virtual_time(tmp_path: Path) -> None:
    """Two engines run in one process. A page is rejected for a minute, and then not acknowledged."""

    async def nights() -> Any:
        loop = asyncio.get_running_loop()
        with patched_clocks(loop.time, lambda: EPOCH + loop.time() - STARTS_AT):
            return await asyncio.gather(run_engine(tmp_path / "one"), run_engine(tmp_path / "other"))

    with asyncio.Runner(loop_factory=NetworkedLoop) as runner:
        one, other = runner.run(nights())
    assert one == other
    assert one.keys() == {"log", "chat", "boss"}
    assert 55 < one["chat"] < 65
    assert 600 <= one["boss"] - one["log"] < 610  # the scripted feed is two seconds ahead of the clock
