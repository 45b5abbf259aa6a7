"""One day of trouble with clocks and processes: the ledger has what was acknowledged, once."""

import asyncio
import json
import os
import random
import time
from collections import Counter
from collections.abc import AsyncIterator, Callable
from contextlib import AsyncExitStack, asynccontextmanager
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from canary.reporting.counts import BatchContent
from canary.reporting.spool import Spool
from canary.reporting.spool_files import DiskStorage
from collector.config import CollectorConfig, HistoryConfig
from collector.dynamodb.bulk.outgoing import Outgoing
from collector.process import Ports
from fivenines_core.dynamodb.column_batch import Counts, decode
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.codec import decode_intervals
from fivenines_core.wire.interval import interval_of
from fivenines_core.wire.series import Reading, Series
from tests.collector.clients.otlp_samples import a_request
from tests.collector.dynamodb.bulk.frames import open_storage, totals
from tests.collector.samples import Client, make_series, running

BEGIN = datetime(2026, 10, 24, 22, tzinfo=UTC).timestamp()
"""Midnight in Berlin; the day has 25 hours, for the clocks are put back at three."""
HOURS, STEP = 25, 300
WRONG = {3.0: 240.0, 5.0: -90.0, 8.0: -3600.0, 8.5: 0.0, 12.0: 3600.0, 12.5: 0.0, 18.0: -7.0}
"""From that hour on the collector's clock is so many seconds ahead."""
RESTARTS = (2.0, 8.25, 12.25, 12.75, 20.0)
"""Of the collector: also while its clock is wrong."""

Sums = Counter[tuple[int, str]]
"""By start of the interval and outcome."""


class Day:
    """The true time and the collector's time. ``acknowledged`` has the batches that the collector acknowledged."""

    def __init__(self, folder: Path) -> None:
        self.now, self.ahead, self.rng = BEGIN, 0.0, random.Random(7)
        self.folder = folder
        self.acknowledged: dict[tuple[str, str, int], Sums] = {}

    def clock(self) -> float:
        """Return the collector's time."""
        return self.now + self.ahead

    async def post(self, client: Client, path: str, body: bytes) -> tuple[int, Any]:
        """Status and answer."""
        async with client.session.post(
            client.base + path, data=body, headers={"Content-Type": "application/json"}
        ) as answer:
            status, reply = answer.status, await answer.json()
        return status, reply

    def is_lost(self) -> bool:
        """Whether an answer does not arrive."""
        return self.rng.random() < 0.1

    def sums(self, kind: str) -> Sums:
        """All that was taken of a kind of senders, each batch once."""
        return sum((one for (sender, _, _), one in self.acknowledged.items() if sender == kind), Sums())


class Canary:
    """A host with its spool on disk."""

    def __init__(self, day: Day) -> None:
        self.day, self.starts = day, 0
        self.restart()

    def restart(self) -> None:
        """Restart the host."""
        if self.starts:
            self.spool.close()
        self.starts += 1
        disk = DiskStorage(self.day.folder / "spool", max_bytes=2**24, fsync=False)
        self.spool = Spool("az1-canary-1", "az1", f"life-{self.starts}", storage=disk, earlier=disk.earlier)

    async def work(self, client: Client) -> None:
        """Five minutes' counts, and what waits."""
        day = self.day
        counts = {Outcome.SUCCESS: day.rng.randrange(100), Outcome.TIMEOUT: day.rng.randrange(3)}
        reading = Reading(series=make_series(), at=int(day.now), counts=counts)
        self.spool.add(BatchContent((reading,)), None, day.now)
        while (bound := self.spool.next(day.now)) is not None:
            status, reply = await day.post(client, "/v1/batches", bound.body)
            if status == 200:
                batch = json.loads(bound.body)
                found = Sums()
                for one in batch["readings"]:
                    found.update({(interval_of(one["at"]), word): count for word, count in one["counts"].items()})
                day.acknowledged.setdefault(("canary", batch["boot"], batch["sequence"]), found)
            if day.is_lost():
                self.spool.failed(doubtful=True)
                self.spool.recovered(0)
                return
            if status == 200:
                self.spool.acknowledge()
            else:
                assert status == 422, reply
                self.spool.refuse(reply["error"], day.now)


class Program:
    """An instrumented program with a counter that only grows while it lives."""

    def __init__(self, day: Day) -> None:
        self.day, self.exports = day, 0
        self.restart()
        self.started = day.now + 1  # after the collector: nothing of it is past

    def restart(self) -> None:
        """Restart the program."""
        self.started, self.value, self.known = self.day.now - 60, 0, 0

    async def work(self, client: Client) -> None:
        """Five minutes' counts, and what waits."""
        if self.started > self.day.now:
            return
        self.value += self.day.rng.randrange(50)
        body = a_request(self.value, start=self.started, at=self.day.now, **{"service.name": "shop"})
        for _ in range(1 + self.day.is_lost()):
            status, reply = await self.day.post(client, "/v1/otlp/v1/metrics", body)
            assert status == 200
        if "partialSuccess" not in reply:
            self.exports += 1
            growth = Sums({(interval_of(self.day.now), "success"): self.value - self.known})
            self.day.acknowledged["program", "", self.exports], self.known = growth, self.value


class Balancer:
    """Counts requests of single tables."""

    def __init__(self, day: Day) -> None:
        self.day, self.starts = day, 0
        self.restart()

    def restart(self) -> None:
        """Restart the balancer."""
        self.starts += 1
        self.outgoing = Outgoing("lb-1", "az1", f"life-{self.starts}")

    async def work(self, client: Client) -> None:
        """Five minutes' counts, and what waits."""
        day, operation = self.day, OperationClass.WRITE
        for table in ("orders", "carts"):
            series = Series(source=Source.CUSTOMER, host="lb-1", zone="az1", operation=operation, resource=table)
            self.outgoing.add("success", self.outgoing.number(series), 1 + day.rng.randrange(50))
        self.outgoing.cut(int(day.now), sent_at=day.now)
        while (body := self.outgoing.next()) is not None:
            status, reply = await day.post(client, "/v1/counters", body)
            frame = decode(body)
            if status == 200 and isinstance(frame.header, Counts):
                found = Sums()
                for one in frame.increments:
                    found[interval_of(frame.header.at), one.place] += int(np.sum(one.values))
                day.acknowledged.setdefault(("balancer", frame.header.boot, frame.header.sequence), found)
            if day.is_lost():
                self.outgoing.handle_response(0, {}, at=day.now)
                return
            self.outgoing.handle_response(status, reply, at=day.now)


@asynccontextmanager
async def hanging(client: Client) -> AsyncIterator[None]:
    """Some who begin a request and never end it."""
    writers = [(await asyncio.open_connection("127.0.0.1", client.config.port))[1] for _ in range(5)]
    for writer in writers:
        writer.write(b"POST /v1/batches HTTP/1.1\r\nHost: x\r\nContent-Length: 100\r\n\r\n{")
    yield
    for writer in writers:
        writer.close()


async def live(day: Day, client: Client, senders: list[Canary | Program | Balancer], until: float) -> None:
    """Up to that hour."""
    while day.now < BEGIN + until * 3600:
        hour = (day.now - BEGIN) / 3600
        day.ahead = WRONG.get(hour, day.ahead)
        for number, sender in enumerate(senders):
            if hour % 4 == 1 + number:
                sender.restart()
            await sender.work(client)
        day.now += STEP


def assert_spread_since_previous_export(found: Sums, exported: Sums) -> None:
    """An export covers minutes. Its requests must all be in the intervals from the previous export to its own."""
    assert found.total() == exported.total()
    exported_so_far = 0
    for start, outcome in sorted(exported):
        exported_so_far += exported[start, outcome]
        before = sum(count for (at, _), count in found.items() if at < start)
        assert before <= exported_so_far <= before + found[start, outcome]


@pytest.fixture
def berlin() -> AsyncIterator[None]:
    before = os.environ.get("TZ")
    os.environ["TZ"] = "Europe/Berlin"
    time.tzset()
    yield
    os.environ.pop("TZ") if before is None else os.environ.update(TZ=before)
    time.tzset()


@pytest.mark.slow
@pytest.mark.usefixtures("berlin")
async def test_a_day_of_wrong_clocks_and_restarts_is_counted_exactly(
    config_of: Callable[..., CollectorConfig], tmp_path: Path
) -> None:
    """In each interval, the ledger equals a plain sum of the acknowledged batches of canaries, programs and tables."""
    day = Day(tmp_path)
    senders = [Canary(day), Program(day), Balancer(day)]
    config = config_of(history=HistoryConfig(enabled=False), request_seconds=2.0)
    for until in (*RESTARTS, HOURS):
        async with AsyncExitStack() as stack:
            client = await stack.enter_async_context(running(config, Ports(clock=day.clock)))
            await stack.enter_async_context(hanging(client))
            await live(day, client, senders, until)
    day.now += 7200
    async with running(config, Ports(clock=day.clock)) as client, asyncio.timeout(120):
        rows = []
        while not rows or any(row.version == 0 for row in rows):
            await asyncio.sleep(0.5)
            span = {"start": BEGIN - 86400, "end": BEGIN + 2 * 86400}
            async with client.session.get(f"{client.base}/v1/intervals", params=span) as answer:
                rows = decode_intervals(await answer.read())
    found = {source: Sums() for source in Source}
    for row in rows:
        found[row.series.source].update({(row.start, str(outcome)): count for outcome, count in row.counts.items()})
    assert +found[Source.CANARY] == +day.sums("canary")
    assert_spread_since_previous_export(found[Source.CUSTOMER], day.sums("program"))
    storage, tables = open_storage(config.data_dir / "counters"), Sums()
    for (_, _, _, start, place), count in totals(storage).items():
        tables[start, place] += count
    storage.close()
    assert tables == +day.sums("balancer")
