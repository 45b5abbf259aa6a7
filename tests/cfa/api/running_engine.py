"""A running alarm engine with real collectors."""

import asyncio
import contextlib
from collections.abc import AsyncIterator
from pathlib import Path

from cfa import process
from cfa.config import CfaConfig
from collector.config import CollectorConfig
from fivenines_core.wire.categories import OperationClass, Outcome
from fivenines_core.wire.series import Reading
from tests.cfa.shell_world import running
from tests.collector import samples
from tests.ports import free_port


@contextlib.asynccontextmanager
async def engine(config: CfaConfig) -> AsyncIterator[CfaConfig]:
    ready = asyncio.Event()
    async with running(process.run(config, ready)):
        await asyncio.wait_for(ready.wait(), 60)
        yield config


def collector(folder: Path) -> contextlib.AbstractAsyncContextManager[samples.Client]:
    return samples.running(CollectorConfig(port=free_port(), data_dir=folder, seal_after_seconds=0))


async def post(
    client: samples.Client, sequence: int, at: float, good: int, bad: int, *, host: str = "az1-canary-1"
) -> None:
    series = samples.make_series(host, resource="shop", check="shop", operation=OperationClass.CHECK)
    counts = {Outcome.SUCCESS: good, Outcome.TIMEOUT: bad, Outcome.THROTTLED: 7}
    reading = Reading(series=series, at=int(at), counts=counts, latency=(0, 0, 0, 0, good, *(0,) * 8))
    assert (await client.post(samples.make_batch(sequence, host=host, readings=(reading,))))[0] == 200
