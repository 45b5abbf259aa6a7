"""An alarm engine reads each entry of two real collectors once, and does not wait for one that is down."""

import asyncio
from pathlib import Path

import pytest

from cfa.feeds.collector_client import CollectorClient
from cfa.feeds.merged_feed import MergedFeed
from collector.config import CollectorConfig
from collector.ledger.writer import LedgerWriter
from fivenines_core.wire.codec import decode_feed
from fivenines_core.wire.series import FeedEntry
from tests.collector.samples import Client, make_batch, running
from tests.ports import free_port
from tests.timing import stopwatch


class FeedReader:
    """Reads the merged feed to its end, again and again."""

    def __init__(self, feed: MergedFeed) -> None:
        self.feed = feed
        self.entries: list[FeedEntry] = []

    @property
    def index(self) -> int:
        """The index of the last entry."""
        return self.entries[-1].cursor if self.entries else 0

    async def until(self, wanted: int, *, seconds: float = 10.0) -> float:
        """Wait for so many entries, and return how long that took."""
        waited = stopwatch()
        async with asyncio.timeout(seconds):
            while len(self.entries) < wanted:
                self.entries += await self.feed.read(self.index, limit=100, wait_seconds=1.0)
        return waited()


async def post(client: Client, host: str, sequences: range) -> None:
    for sequence in sequences:
        status, _ = await client.post(make_batch(sequence, host=host))
        assert status == 200


@pytest.mark.slow
async def test_entries_of_two_collectors_arrive_once_while_one_restarts(tmp_path: Path) -> None:
    """They are numbered without gaps, and the other's entries arrive within a second meanwhile."""
    configs = [CollectorConfig(port=free_port(), data_dir=tmp_path / str(i)) for i in range(2)]
    clients = {f"http://127.0.0.1:{c.port}": CollectorClient(f"http://127.0.0.1:{c.port}") for c in configs}
    feed = MergedFeed(clients)
    reading = FeedReader(feed)
    try:
        async with running(configs[0]) as first:
            async with running(configs[1]) as second:
                await post(first, "az1-canary-1", range(1, 6))
                await post(second, "az2-canary-1", range(1, 6))
                await reading.until(10)
            await post(first, "az1-canary-1", range(6, 11))
            assert await reading.until(15) < 2.0
            async with running(configs[1]) as second:
                await post(second, "az2-canary-1", range(6, 11))
                await post(first, "az1-canary-1", range(11, 13))
                await reading.until(22)
        assert [one.cursor for one in reading.entries] == list(range(1, 23))
        times = [one.received_at for one in reading.entries]
        assert times == sorted(times)
        hosts = [one.host for one in reading.entries]
        assert (hosts.count("az1-canary-1"), hosts.count("az2-canary-1")) == (12, 10)
        _, runs = feed.drain_journal()
        assert runs[-1].index == 22
    finally:
        await feed.close()
        for client in clients.values():
            await client.close()


async def test_a_reader_ahead_of_the_event_loop_is_not_told_that_the_ledger_was_replaced(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """An entry is in the file before the writer thread notifies the loop, so a reader may already ask for the next."""
    resolve = LedgerWriter._resolve

    def with_old_position(writer: LedgerWriter, *arguments) -> None:
        resolve(writer, *arguments[:-1], (0, 0, 0.0))

    monkeypatch.setattr(LedgerWriter, "_resolve", with_old_position)
    async with running(CollectorConfig(port=free_port(), data_dir=tmp_path)) as client:
        await post(client, "az1-canary-1", range(1, 3))
        async with client.session.get(f"{client.base}/v1/feed?after=0") as answer:
            entries = decode_feed(await answer.read())
        assert len(entries) == 2
        async with client.session.get(f"{client.base}/v1/feed?after={entries[-1].cursor}&wait=0.1") as answer:
            assert (answer.status, await answer.read()) == (200, b"[]")
        async with client.session.get(f"{client.base}/v1/feed?after=99") as answer:
            assert answer.status == 410
