"""Several collectors are read as one ledger."""

import contextlib
import time

import pytest

from cfa.feeds.collector_client import CollectorClient
from cfa.services.ledgers import CombinedLedgers
from collector.config import CollectorConfig
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.interval import interval_of
from fivenines_core.wire.series import Reading
from fivenines_core.wire.totals import TRAFFIC_KINDS
from tests.collector.samples import make_batch, make_series, running
from tests.ports import free_port

START = interval_of(time.time()) - 600
END = START + 600


class NotingClient(CollectorClient):
    """A client that notes how much detail each query asks for."""

    details = ()

    async def totals(self, kind, start, end, parts="all"):
        """Note the detail, and fetch the totals."""
        self.details += (parts,)
        return await super().totals(kind, start, end, parts)


@pytest.fixture
async def collector_with(tmp_path_factory):
    async with contextlib.AsyncExitStack() as stack:

        async def start(*readings):
            config = CollectorConfig(data_dir=tmp_path_factory.mktemp("collector"), port=free_port())
            collector = await stack.enter_async_context(running(config))
            status, answer = await collector.post(make_batch(1, at=END, readings=readings))
            assert status == 200, answer
            client = NotingClient(collector.base)
            stack.push_async_callback(client.close)
            return client

        yield start


def counted(table, at, good, failed=0):
    series = make_series(source=Source.CUSTOMER, operation=OperationClass.CHECK, resource=table)
    return Reading(series=series, at=at, counts={Outcome.SUCCESS: good, Outcome.SERVER_FAULT: failed})


@pytest.mark.slow
async def test_a_failing_part_has_its_successes_from_every_collector(collector_with):
    later = START + 300
    first = await collector_with(counted("api/acme", START, 1, 2), counted("api/both", START, 1, 1))
    second = await collector_with(
        counted("api/acme", START, 10),
        counted("api/acme", later, 100),
        counted("api/both", START, 5, 1),
        counted("api/healthy", START, 7),
    )
    unrelated = await collector_with(counted("shop/acme", START, 9))
    failing = await CombinedLedgers([first, second, unrelated]).totals("tables", START, END, "failing")
    assert [failing.keys[key].resource for key in failing.key] == ["api/acme", "api/both"]
    assert failing.counts.sum(axis=0).tolist() == [13, 8]
    assert (first.details, unrelated.details) == (("failing",), ("failing", "summed"))


@pytest.mark.parametrize("kind", TRAFFIC_KINDS)
async def test_the_kinds_about_real_requests_are_read(collector_with, kind):
    collector = await collector_with(counted("api/acme", START, 1, 2))
    assert (await collector.totals(kind, START, END, "large")).start.tolist() == [START]
