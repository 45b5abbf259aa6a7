"""A part that a new status page names leaves ``other``, and no count jumps."""

import asyncio

import pytest
from prometheus_client import CollectorRegistry, Counter

from tests.collector.outage import figure, page, receiver_config, until_sent
from tests.collector.receivers import fake
from tests.collector.samples import running
from tests.collector.scrape.counter_support import sums, watched
from tests.collector.scrape.fake_server import FakeServer

PUBLISHED = {"published_parts": ("shop/zeta",)}


async def until_scraped(client):
    """Wait until a scrape that begins after now is stored. The server cannot tell, as one may fetch several pages."""
    goal = figure(await page(client), "collector_scrapes_total") + 3
    async with asyncio.timeout(60):
        while figure(await page(client), "collector_scrapes_total") < goal:
            await asyncio.sleep(0.02)


class Shop(FakeServer):
    """A metrics page with a counter for each part."""

    def restart(self):
        """Reset the counters to zero."""
        self.registry = CollectorRegistry()
        self.requests = Counter("shop_requests", "requests", ["route", "code"], registry=self.registry)

    async def count(self, client, requests_by_part):
        """Count requests between two scrapes."""
        await until_scraped(client)
        for part, requests in requests_by_part.items():
            self.requests.labels(part, "200").inc(requests)
        await until_scraped(client)


def exported(requests, table):
    """Return the values of a part that the requests hold, in the order in which they were sent."""
    series = (each for request in requests for each in request.series.items())
    return [value for labels, points in series if ("table", table) in labels for _, value in points if value > 0]


@pytest.mark.slow
async def test_the_ledger_counts_it_by_name_from_the_reload_on(config_of):
    shop = Shop()
    config = watched(config_of, scrape=[f"127.0.0.1:{shop.port}"], parts_max=1)
    async with shop.up():
        async with running(config) as client:
            await shop.count(client, {"acme": 1, "elm": 10, "zeta": 1000})
        async with running(config.model_copy(update=PUBLISHED)) as client:
            await shop.count(client, {"acme": 1, "elm": 10, "zeta": 7})
            successes = {part: counts["success"] for part, counts in (await sums(client)).items()}
    assert successes == {"shop/acme": 2, "shop/other": 1020, "shop/zeta": 7}


@pytest.mark.slow
async def test_samples_in_flight_during_the_reload_are_sent_again_unchanged(config_of):
    shop = Shop()
    tenants = {f"t{number:03}": 1 for number in range(201)}
    async with shop.up(), fake() as receiver:
        config = watched(config_of, scrape=[f"127.0.0.1:{shop.port}"], parts_max=300)
        config = config.model_copy(update={"remote_write": (receiver_config(receiver.url),)})
        receiver.decide = lambda request: 503 if exported([request], "shop/other") else 204
        async with running(config) as client, asyncio.timeout(60):
            await shop.count(client, tenants | {"zeta": 1000})
            while 503 not in receiver.statuses:
                await shop.scraped()
        receiver.decide = None
        async with running(config.model_copy(update=PUBLISHED)) as client:
            await shop.count(client, tenants | {"zeta": 7})
            await until_sent(client)
            assert 'table="shop/zeta"' in await page(client)
    assert set(exported(receiver.seen, "shop/other")) == {1001, 1002}
    assert set(exported(receiver.seen, "shop/zeta")) == {7}
