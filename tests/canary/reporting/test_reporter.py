"""Batches reach a collector in order, once, whatever collectors do."""

import asyncio
import contextlib
from collections.abc import AsyncIterator
from pathlib import Path

import pytest
from msgspec import structs

from canary.client.clock import Clock
from canary.config import CanaryConfig
from canary.config.transport import CollectorTlsConfig
from canary.reporting.backlog import BoundBatch, SpoolStorage
from canary.reporting.http import HttpTransport
from canary.reporting.reporter import Reporter
from canary.reporting.spool import Spool
from canary.reporting.spool_files import DiskStorage
from canary.reporting.transport import SendResult
from canary.reporting.transport_setup import build_transports
from collector.config import CollectorConfig
from fivenines_core.wire.codec import encode
from fivenines_core.wire.series import Health
from tests.canary.reporting.spool_samples import CountsBySeries, observation, series
from tests.canary.world import collector_server
from tests.collector.api.tls_support import Authority
from tests.collector.samples import make_batch, running
from tests.ports import free_port


@contextlib.asynccontextmanager
async def reporting(
    *urls: str, token: str | None = None, storage: SpoolStorage | None = None
) -> AsyncIterator[tuple[CountsBySeries, Reporter]]:
    tally = CountsBySeries()
    collectors = [HttpTransport(url, lambda: token) for url in urls]
    health = lambda: Health(host="h", zone="z", at=0.0, untrusted=False)  # noqa: E731
    reporter = Reporter(tally, Spool("h", "z", "b", urls, storage=storage), collectors, Clock(), health)
    task = asyncio.create_task(reporter.run())
    try:
        yield tally, reporter
    finally:
        task.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await task


async def test_failures_of_one_moment_share_a_batch_and_do_not_wait() -> None:
    """Several failures in one turn of the loop arrive together within 50 ms."""
    async with collector_server() as collector, reporting(collector.url) as (tally, reporter):
        await collector.until(lambda: bool(collector.batches))
        for at in range(3):
            tally.failure(series(), observation(float(at)))
            reporter.flush_now()
        await collector.until(lambda: bool(collector.readings()), seconds=0.5)
        assert len(collector.batches[-1].readings) == 3


async def test_a_batch_whose_response_was_lost_is_resent_with_the_same_id() -> None:
    """The collector sees the same number twice and the next one once."""
    async with collector_server() as collector:
        collector.lose_answers = 2
        async with reporting(collector.url) as (tally, reporter):
            tally.failure(series(), observation(1.0))
            reporter.flush_now()
            await collector.until(lambda: len(collector.batches) >= 2)
        assert [b.sequence for b in collector.arrivals][:2] == [1, 1]
        assert [b.sequence for b in collector.batches] == list(range(1, len(collector.batches) + 1))


async def test_a_busy_or_dead_collector_is_passed_over_for_the_next() -> None:
    """The first that answers gets the batch; the token is shown to it."""
    async with collector_server() as busy, collector_server() as alive:
        busy.statuses = [503] * 100
        async with reporting("http://127.0.0.1:9", busy.url, alive.url, token="secret"):
            await alive.until(lambda: bool(alive.batches))
        assert not busy.batches
        assert set(alive.tokens) == {"Bearer secret"}


async def test_a_refused_batch_does_not_block_those_after_it() -> None:
    """After a 422 the number goes out again with unobserved counts, then the rest follows."""
    async with collector_server() as collector:
        async with reporting(collector.url) as (tally, reporter):
            await collector.until(lambda: bool(collector.batches))
            collector.statuses = [422]
            tally.failure(series(), observation(1.0))
            reporter.flush_now()
            await collector.until(lambda: any(b.unobserved for b in collector.batches))
        assert [u.reason for b in collector.batches for u in b.unobserved] == ["refused"]
        assert [b.sequence for b in collector.batches] == list(range(1, len(collector.batches) + 1))


async def test_a_failure_arrives_with_its_attributes_even_if_they_look_like_a_default() -> None:
    failure = structs.replace(observation(2.0), attributes={"body": ',"refusals":null'})
    async with collector_server() as collector, reporting(collector.url) as (tally, reporter):
        tally.failure(series(), failure)
        reporter.flush_now()
        await collector.until(lambda: bool(collector.readings()))
    assert [reading.failures for reading in collector.readings()] == [(failure,)]


async def test_a_lost_response_delays_no_other_batch() -> None:
    """With two collectors the batch in doubt goes to the first again; a failure observed meanwhile reaches the second at once."""
    async with collector_server() as first, collector_server() as second:
        async with reporting(first.url, second.url) as (tally, reporter):
            await first.until(lambda: bool(first.batches))
            first.lose_answers = 3
            tally.failure(series(), observation(1.0))
            reporter.flush_now()
            await first.until(lambda: bool(first.readings()), seconds=2.0)
            tally.failure(series(), observation(2.0))
            reporter.flush_now()
            await second.until(lambda: bool(second.readings()), seconds=0.5)
            await first.until(lambda: not first.lose_answers)
            await first.until(lambda: len(first.arrivals) > len(first.batches) + 2)
        assert [r.at for r in first.readings()] == [1]
        assert [r.at for r in second.readings()] == [2]


@pytest.mark.slow
async def test_the_preferred_collector_is_used_again_once_it_responds() -> None:
    async with collector_server() as preferred, collector_server() as other:
        preferred.statuses = [503] * 2
        async with reporting(preferred.url, other.url):
            await other.until(lambda: bool(other.batches))
            preferred.statuses = []
            await preferred.until(lambda: bool(preferred.batches), seconds=8.0)
            before = len(other.batches)
            await preferred.until(lambda: len(preferred.batches) >= 3)
            assert len(other.batches) <= before + 1


async def test_unsent_results_are_spooled_at_shutdown(tmp_path: Path) -> None:
    """This includes the current second, and the next run sends them."""
    async with collector_server() as collector:
        storage = DiskStorage(tmp_path / "h", max_bytes=1 << 20)
        async with reporting("http://127.0.0.1:9", storage=storage) as (tally, _):
            await asyncio.sleep(0)  # it begins
            tally.failure(series(), observation(1.0))
        storage = DiskStorage(tmp_path / "h", max_bytes=1 << 20)
        async with reporting(collector.url, storage=storage):
            await collector.until(lambda: bool(collector.readings()))
        assert [r.at for r in collector.readings()] == [1]


@pytest.mark.slow
async def test_mutual_tls_accepts_only_canaries_with_a_valid_certificate(tmp_path: Path) -> None:
    ours, theirs = Authority(tmp_path, "ours"), Authority(tmp_path, "theirs")
    certificate, key = ours.issue("collector")
    config = CollectorConfig(
        port=free_port(),
        data_dir=tmp_path / "collector",
        tls_certificate_file=certificate,
        tls_key_file=key,
        client_ca_file=ours.file,
    )
    batch = make_batch(1)
    bound = BoundBatch("", batch, encode(batch))
    url = f"https://127.0.0.1:{config.port}"
    async with running(config):
        for authority, answer in ((theirs, {SendResult.NOT_TAKEN, SendResult.IN_DOUBT}), (ours, {SendResult.TAKEN})):
            mine, secret = authority.issue("canary")
            tls = CollectorTlsConfig(ca_file=ours.file, certificate_file=mine, key_file=secret)
            (transport,) = build_transports(CanaryConfig(collectors=(url,), collector_tls=tls), lambda: None, 0)
            assert await transport.offer(bound) in answer
            await transport.close()
