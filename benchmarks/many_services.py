"""The real alarm engine with very many services, three of which fail: how long its answers take.

``python -m benchmarks.many_services --services 10000`` measures; with ``--serve PORT`` the engine runs until Ctrl-C.
The feed is made up here, so there is no ledger and no history.
"""

import argparse
import asyncio
import contextlib
import statistics
import tempfile
import time
from collections.abc import AsyncIterator, Callable, Iterable
from pathlib import Path

import aiohttp

from cfa import process
from cfa.config import CfaConfig
from cfa.feeds.port import Feed
from fivenines.embedded.runtime import tune_gc
from fivenines_core.model.inventory import Inventory, MonitoredService
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.series import FeedEntry, Reading, Series
from tests.cfa.service_world import failure
from tests.ports import free_port

CADENCE_SECONDS = 60
FAILING = 3
GROUPS = 100
PATHS = ("/v1/services", "/v1/services?q=0042", "/v1/services/service-00042", "/metrics")


class Probes:
    """Two canaries probe each service once a minute, and the failing ones every second."""

    def __init__(self, names: list[str], clock: Callable[[], float] = time.time) -> None:
        self._names = names
        self._clock = clock

    async def read(self, after: int, *, limit: int, wait_seconds: float) -> list[FeedEntry]:  # noqa: ARG002 -- as the port has them
        """The next second; the first has a result of every service."""
        await asyncio.sleep(1.0)
        first, step = (after // 2 % CADENCE_SECONDS, CADENCE_SECONDS) if after else (0, 1)
        due = [*range(FAILING), *range(FAILING + first, len(self._names), step)]
        return [self._entry(after + n, f"az{n}", due) for n in (1, 2)]

    def _entry(self, cursor: int, zone: str, due: Iterable[int]) -> FeedEntry:
        at, host, source, readings = self._clock(), f"{zone}-canary-1", Source.CANARY, []
        for number in due:
            name, outcome = self._names[number], Outcome.SERVER_FAULT if number < FAILING else Outcome.SUCCESS
            series = Series(
                source=source, host=host, zone=zone, operation=OperationClass.CHECK, resource=name, check=name
            )
            failures = (failure(at, series),) if number < FAILING else ()
            readings.append(Reading(series=series, at=int(at), counts={outcome: 1}, failures=failures))
        return FeedEntry(cursor=cursor, received_at=at, host=host, zone=zone, source=source, readings=tuple(readings))


def inventory(names: list[str]) -> Inventory:
    """The services, dealt out to the groups in turn."""
    services = {
        name: MonitoredService(name=name, objective=0.9999, group=f"Group {number % GROUPS}")
        for number, name in enumerate(names)
    }
    return Inventory(services=services)


@contextlib.asynccontextmanager
async def engine(services: int, port: int) -> AsyncIterator[str]:
    """A running alarm engine; yields its URL."""
    names, ready = [f"service-{number:05}" for number in range(services)], asyncio.Event()

    async def collectors(*_: object) -> Feed:
        return Probes(names)

    with tempfile.TemporaryDirectory() as folder:
        cadences, nobody = dict.fromkeys(names, float(CADENCE_SECONDS)), f"http://127.0.0.1:{free_port()}"
        config = CfaConfig(
            port=port, data_dir=Path(folder), services=cadences, collector=nobody, inventory=inventory(names)
        )
        async with asyncio.TaskGroup() as tasks:
            task = tasks.create_task(process.run(config, ready, process.Ports(collectors=collectors)))
            await ready.wait()
            yield f"http://127.0.0.1:{port}"
            task.cancel()


async def main(services: int, port: int | None) -> None:
    """Serves, or prints the time of each answer; the pauses are so long that none comes from a cache."""
    async with engine(services, port or free_port()) as url, aiohttp.ClientSession(url) as session:
        print(f"{services:,} services at {url}", flush=True)
        await asyncio.sleep(float("inf") if port else 10)
        for path in PATHS:
            times = []
            for _ in range(1 if path == "/metrics" else 11):
                await asyncio.sleep(0.3)
                began = time.perf_counter()
                async with session.get(path, raise_for_status=True) as answer:
                    await answer.read()
                times.append(1000 * (time.perf_counter() - began))
            print(f"{path:<30} median {statistics.median(times):6.0f} ms, most {max(times):6.0f} ms", flush=True)
        async with session.get(PATHS[0]) as answer:
            print((await answer.json())["counts"])


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--services", type=int, default=10_000)
    parser.add_argument("--serve", type=int, metavar="PORT")
    arguments = parser.parse_args()
    tune_gc()  # as in the product; otherwise full garbage collections would double every other answer
    with contextlib.suppress(KeyboardInterrupt):
        asyncio.run(main(arguments.services, arguments.serve))
