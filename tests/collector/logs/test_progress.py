"""A real collector says how far a log has been read, and which of its counts its queries do not show yet."""

import contextlib
import json
import time

import aiohttp
import pytest

from collector import process
from collector.ledger import housekeeping
from collector.logs import followed_log
from fivenines.config import parse
from tests.cfa.reports.components import started
from tests.cfa.shell_world import eventually
from tests.collector.ledger.ledger_samples import no_writes
from tests.ports import free_port

START = 1_798_700_000


class Site:
    """A collector with one log, and a clock that the test sets."""

    def __init__(self, folder):
        self.log = folder / "access.log"
        self.log.touch()
        settings = {
            "services": {"api": {"clients": {"log": str(self.log)}}},
            "collector": {"port": free_port(), "data_dir": str(folder / "collector")},
        }
        self.config = parse(json.dumps(settings), "fivenines.yaml").collector
        self.now = START

    @contextlib.asynccontextmanager
    async def running(self):
        """Run the collector."""
        async with started(process.run, self.config, process.Ports(clock=lambda: self.now)) as self.url:
            yield

    def write(self, at):
        """Log one request."""
        date = time.strftime("%d/%b/%Y:%H:%M:%S +0000", time.gmtime(at))
        with self.log.open("a") as log:
            log.write(f'192.0.2.1 - - [{date}] "GET / HTTP/1.1" 503 5 "-" "curl"\n')

    async def get(self, path):
        """Return the collector's response."""
        async with aiohttp.request("GET", self.url + path) as response:
            return await response.json()

    async def wait_until_read(self, until, *, up=True):
        """Wait for the log's state to have this progress."""

        async def is_read():
            return [(each["progress"]["until"], each["up"]) for each in await self.get("/v1/targets")] == [(until, up)]

        await eventually(is_read, 60)

    async def unstored(self):
        """Return what is unstored of the first hour."""
        return await self.get(f"/v1/unstored?start={START}&end={START + 3600}")


@pytest.fixture
def site(tmp_path, monkeypatch):
    monkeypatch.setattr(followed_log, "STEP_SECONDS", 0.05)
    monkeypatch.setattr(housekeeping, "ROUND_SECONDS", 0.05)
    return Site(tmp_path)


@pytest.mark.slow
async def test_an_idle_log_is_up_to_date_and_a_missing_one_is_not(site):
    async with site.running():
        await site.wait_until_read(START)
        site.now += 3600
        await site.wait_until_read(START + 3600)
        site.write(site.now)
        await eventually(lambda: site.get(f"/v1/intervals?start={START}&end={START + 7200}"), 60)
    site.log.unlink()
    site.now += 3600
    async with site.running():
        await site.wait_until_read(START + 3600, up=False)


@pytest.mark.slow
async def test_late_lines_are_unstored_until_their_interval_is_sealed_again(site):
    async def is_sealed():
        return (await site.get(f"/v1/revision?start={START}&end={START + 3600}"))["revision"]

    async def has_late_lines():
        return (await site.unstored())["sources"] == [["api", "clients"]]

    async def has_problem():
        return (await site.unstored())["problem"]

    async with site.running():
        await site.wait_until_read(START)
        site.write(START)
        await eventually(lambda: site.get(f"/v1/intervals?start={START}&end={START + 3600}"), 60)
        site.now += 1800
        await eventually(is_sealed, 60)
        site.write(START + 1)
        await eventually(has_late_lines, 60)
        site.now += housekeeping.RESEAL_SECONDS
        await eventually(is_sealed, 60)
        assert await site.unstored() == {"sources": [], "problem": ""}
        with no_writes():
            await eventually(has_problem, 60)
