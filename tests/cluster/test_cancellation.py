"""Long-running tasks stop when cancelled, even if another event arrives at the same moment."""

import asyncio

import pytest

from cluster.config import ClusterConfig
from cluster.config.topology import build
from cluster.contract.messages import RoutesChanged
from cluster.routing.memds import MemDs
from cluster.transport.connections import Connections
from cluster.transport.hub import Hub
from tests.virtual_time import run_virtually


@pytest.mark.parametrize("turns", range(6))
def test_memds_stops_when_a_nudge_arrives_with_its_cancellation(turns):
    """The cancellation comes a varying number of loop turns after the nudge."""

    async def story():
        hub = Hub(topology := build(ClusterConfig(), single=False), "az1", carrier=Connections(topology, "az1", b""))
        memds = MemDs("az1-memds-1", hub=hub, sources=(), readers=())
        running = asyncio.create_task(memds.run())
        await asyncio.sleep(0.1)
        memds.on_message("az1-node-1", RoutesChanged())
        for _ in range(turns):
            await asyncio.sleep(0)
        running.cancel()
        await asyncio.wait([running], timeout=10.0)
        assert running.cancelled()

    run_virtually(story)
