"""A standby's heartbeat says that somebody can page."""

import asyncio
import contextlib

import pytest
from aiohttp import web

from cfa import process as engine
from cfa.config import CfaConfig
from cfa.config.destinations import Heartbeat, Pair
from cfa.delivery.sending.heartbeat import HeartbeatSender
from tests.cfa.shell_world import FakeCollector, ScriptedEvaluator, eventually, running, serving
from tests.cfa.standby.leases import leasing
from tests.ports import free_port

HOST = "127.77.7.1"


@pytest.mark.slow
async def test_two_standbys_send_no_heartbeat_until_one_becomes_active(tmp_path, monkeypatch):
    beats = []
    attempts = []

    async def take(request):
        beats.append(request.match_info["name"])
        return web.Response()

    async def counted_beat(sender, beat=HeartbeatSender.beat):
        attempts.append(await beat(sender))
        return attempts[-1]

    monkeypatch.setattr(HeartbeatSender, "beat", counted_beat)
    monitor = web.Application()
    monitor.router.add_post("/{name}", take)
    (tmp_path / "token").write_text("p4ir")
    ports = {name: free_port(HOST) for name in ("a", "b", "collector")}

    async with contextlib.AsyncExitStack() as stack:
        monitor_url = await stack.enter_async_context(serving(monitor))
        for name, peer in ("ab", "ba"):
            config = CfaConfig(
                host=HOST,
                port=ports[name],
                collector=f"http://{HOST}:{ports['collector']}",
                data_dir=tmp_path / name,
                heartbeat=Heartbeat(url=f"{monitor_url}/{name}", every_seconds=1),
                pair=Pair(
                    name=name, peer=f"http://{HOST}:{ports[peer]}", token_file=tmp_path / "token", lease_seconds=2
                ),
            )
            ready = asyncio.Event()
            ports_of_engine = engine.Ports(evaluator_class=ScriptedEvaluator)
            await stack.enter_async_context(running(engine.run(config, ready, ports_of_engine)))
            await ready.wait()
        await eventually(lambda: len(attempts) >= 6, 60)
        assert beats == []

        async with serving(leasing(FakeCollector()), ports["collector"]):
            await eventually(lambda: beats, 60)
