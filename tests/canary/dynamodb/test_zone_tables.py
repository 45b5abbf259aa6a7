"""Tables come and go while a canary runs."""

import pytest

from canary.running.live_config import LiveConfig
from fivenines_core.wire.categories import Outcome
from tests.canary.running.fake_stack import call, free_ports, running, world
from tests.canary.world import config


@pytest.mark.slow
async def test_a_reload_adds_the_first_table_and_removes_the_last():
    async with world() as (dns, store, collector):
        with_table = config(dns, store, (collector.url,), free_ports())
        live = LiveConfig(without := with_table.model_copy(update={"endpoints": ()}))
        async with running(live) as ready:
            await ready.wait()
            await live.change(with_table)
            await collector.until(lambda: any(each.counts.get(Outcome.SUCCESS) for each in collector.readings()))
            await live.change(without)
            _, page = await call(with_table.admin_ports["az1"], "/metrics")
    assert b"canary_partitions_covered 0.0" in page
    assert b'canary_quarantined_places{host="az1-canary-1"} 0.0' in page
    assert b'canary_queue_length{host="az1-canary-1"}' in page
