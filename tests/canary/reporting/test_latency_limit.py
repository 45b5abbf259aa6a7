"""A canary counts a service's responses against its own latency limit."""

import asyncio

import pytest

from fivenines.config import parse
from fivenines_core.wire.latency_limit import buckets_within, latency_bounds
from tests.canary.running.fake_stack import free_ports, running, world
from tests.canary.world import config


@pytest.mark.parametrize("limit", [1, 1.5, 300, 500, 5000, 30_000])
def test_the_limit_ends_the_buckets_that_are_within_it(limit):
    bounds = latency_bounds(limit)
    assert bounds[buckets_within(limit) - 1] == limit
    assert list(bounds) == sorted(set(bounds))
    assert len(bounds) == len(latency_bounds(None))


@pytest.mark.slow
async def test_a_response_just_over_the_limit_is_counted_as_slow():
    async def greet_late(_, writer):
        await asyncio.sleep(0.22)
        writer.write(b"hello")
        writer.close()

    async with await asyncio.start_server(greet_late, "127.0.0.1", 0) as server, world() as (dns, store, collector):
        url = f"tcp://127.0.0.1:{server.sockets[0].getsockname()[1]}"
        canary = parse(f"services: {{db: {{url: '{url}', expect: hello, slow: 210ms, within: 20s}}}}", "f.yaml").canary
        settings = config(dns, store, (collector.url,), free_ports(), checks=canary.checks, endpoints=())
        async with running(settings.model_copy(update={"inventory": canary.inventory})):
            await collector.until(lambda: any(reading.latency for reading in collector.readings()))
    assert not any(sum(reading.latency[: buckets_within(210)]) for reading in collector.readings())
