"""The CSM server reports lost events, buffers counts that it cannot write, and bounds its memory."""

import asyncio
import contextlib
import json
import logging
import re
import socket
import sys
import time
from collections.abc import AsyncIterator, Callable
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st
from prometheus_client import CollectorRegistry

from collector.clients.context import ReceiverContext
from collector.clients.counting import MAX_FAILURE_DETAILS
from collector.clients.directory import OTHER, CustomerDirectory, CustomerIdentity, UnknownCustomerError
from collector.config import CollectorConfig
from collector.config.customers import CustomerConfig, CustomersConfig
from collector.dynamodb.sdk import csm, csm_listener
from collector.dynamodb.sdk.csm import IgnoredError
from collector.dynamodb.sdk.csm_listener import CsmListener
from collector.ingest.downtime import DowntimeReporter, LastActivity
from fivenines_core.wire.categories import Outcome
from tests.collector.clients.outlet import Outlet
from tests.collector.samples import running
from tests.ports import free_port


def listener_of(outlet: Outlet, **changes: Any) -> CsmListener:
    config = CustomersConfig(**{"csm_port": free_port(), **changes})
    return CsmListener(ReceiverContext.of(config, CollectorRegistry()), outlet)  # type: ignore[arg-type]


@contextlib.asynccontextmanager
async def listening(listener: CsmListener) -> AsyncIterator[int]:
    task = asyncio.create_task(listener.run())
    while listener.port is None:
        await asyncio.sleep(0.01)
    try:
        yield listener.port
    finally:
        task.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await task


def event(client_id: str = "shop/orders", status: int = 200) -> bytes:
    reported = {"Version": 1, "ClientId": client_id, "Type": "ApiCallAttempt", "Service": "DynamoDB", "Api": "PutItem"}
    return json.dumps({**reported, "Timestamp": int(time.time() * 1000), "HttpStatusCode": status}).encode()


def send(port: int, datagram: bytes, times: int) -> None:
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sender:
        for _ in range(times):
            sender.sendto(datagram, ("127.0.0.1", port))


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux says how many datagrams it dropped")
async def test_kernel_drops_are_reported_as_unobserved() -> None:
    """Counted and dropped events together are all that were sent."""
    outlet = Outlet()
    async with listening(listener_of(outlet, csm_buffer_bytes=8192)) as port:
        send(port, event(), 500)  # the loop is kept busy by this very call, so the buffer overflows
        await asyncio.sleep(1.5)
    assert outlet.unobserved > 0
    assert outlet.total + outlet.unobserved == 500
    assert {missing.reason for _, _, _, reported in outlet.taken for missing in reported} == {"csm_dropped"}


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux says how many datagrams it dropped")
async def test_drops_are_in_the_ledger(config_of: Callable[..., CollectorConfig]) -> None:
    """Counted and unobserved events add up to what was sent, and the feed attributes them to the customer."""
    port = free_port()
    sent = 400
    async with running(config_of(customers=CustomersConfig(csm_port=port, csm_buffer_bytes=8192))) as client:
        await asyncio.sleep(0.1)
        send(port, event(), sent)
        span = f"start={time.time() - 600}&end={time.time() + 600}"
        counted = unobserved = 0
        async with asyncio.timeout(15):
            while counted + unobserved < sent:
                await asyncio.sleep(0.2)
                _, missing = await client.get(f"/v1/unobserved?{span}")
                unobserved = sum(one["count"] for one in missing)
                rows = await client.rows(vantage="customer")
                counted = sum(sum(row.counts.values()) for row in rows)
        _, entries = await client.get("/v1/feed?after=0&limit=100")
    assert unobserved > 0
    assert counted + unobserved == sent
    assert {(one["host"], one["endpoint"], one["reason"]) for one in missing} == {("csm", "csm", "csm_dropped")}
    assert {entry["vantage"] for entry in entries} == {"customer"}


@pytest.mark.slow
async def test_counts_wait_while_the_ledger_cannot_be_written() -> None:
    """Nothing is lost or counted twice when a write fails and later succeeds."""
    outlet = Outlet()
    outlet.is_broken = True
    async with listening(listener_of(outlet)) as port:
        send(port, event(), 20)
        await asyncio.sleep(1.3)
        assert outlet.taken == []
        outlet.is_broken = False
        send(port, event(), 5)
    assert outlet.total == 25


async def test_counts_that_wait_too_long_are_dropped_and_reported_as_unobserved(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(csm_listener, "PENDING_MAX", 2)
    monkeypatch.setattr(csm_listener, "FLUSH_SECONDS", 0.05)
    outlet = Outlet()
    outlet.is_broken = True
    async with listening(listener_of(outlet)) as port:
        for _ in range(6):
            send(port, event(), 3)
            await asyncio.sleep(0.1)
        outlet.is_broken = False
        await asyncio.sleep(0.2)
    assert outlet.unobserved > 0
    assert outlet.total + outlet.unobserved == 18


async def test_customers_and_failures_are_bounded() -> None:
    """Customers beyond the bound are 'other'; failures beyond the bound are counted, not kept."""
    outlet = Outlet()
    async with listening(listener_of(outlet, customers_max=2)) as port:
        for name in ("a", "b", "c", "d"):
            send(port, event(name, status=500), 1)
        send(port, event("a", status=500), MAX_FAILURE_DETAILS + 50)
        await asyncio.sleep(0.2)
    counts: dict[str, int] = {}
    kept = 0
    for customer, _, readings, _ in outlet.taken:
        counts[customer] = counts.get(customer, 0) + sum(reading.counts[Outcome.SERVER_FAULT] for reading in readings)
        kept += sum(len(reading.failures) for reading in readings) if customer == "a" else 0
    assert counts == {"a": MAX_FAILURE_DETAILS + 51, "b": 1, OTHER: 2}
    assert kept == MAX_FAILURE_DETAILS


async def test_a_taken_port_is_reported_and_the_collector_keeps_running(
    config_of: Callable[..., CollectorConfig], caplog: pytest.LogCaptureFixture
) -> None:
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as taken:
        taken.bind(("127.0.0.1", 0))
        port = taken.getsockname()[1]
        with caplog.at_level(logging.ERROR, logger="collector"):
            async with running(config_of(customers=CustomersConfig(csm_port=port))) as client:
                status, metrics = await client.get("/metrics")
    assert status == 200
    assert re.search(r"^collector_customers_csm_listening 0.0$", metrics, re.MULTILINE)
    assert f"127.0.0.1:{port} (UDP)" in caplog.text


def test_the_directory_follows_the_configuration() -> None:
    """Names, ids, tables and zones: configured ones win, a client id may carry the table, the unknown are taken or not."""
    orders = CustomerConfig(name="orders-service", ids=("prod/7", "o"), table="orders", zone="az1")
    directory = CustomerDirectory(CustomersConfig(known=(orders,), tables_max=2))
    found = {
        word: directory.resolve_client_id(word)
        for word in ("orders-service", "prod/7", "o/returns", "o", "new/table", "new", "")
    }
    assert [(who.name, who.resource, who.zone) for who in found.values()] == [
        ("orders-service", "orders", "az1"),
        ("orders-service", "orders", "az1"),
        ("orders-service", "returns", "az1"),
        ("orders-service", "orders", "az1"),
        ("new", "table", ""),
        ("new", "", ""),
        ("unnamed", "", ""),
    ]
    assert directory.resolve_client_id("o/a-third").resource == OTHER
    assert directory.overflowed == 1
    assert directory.resolve_client_id('"quoted/orders" ') == CustomerIdentity("quoted", "", "orders")
    assert directory.resolve("shop/cart", "orders") == CustomerIdentity(
        "shop/cart", "", "orders"
    )  # a namespace, as metrics have it
    with pytest.raises(UnknownCustomerError, match="bad_name"):
        directory.resolve("two\nlines")
    with pytest.raises(UnknownCustomerError, match="unknown_customer"):
        CustomerDirectory(CustomersConfig(known=(orders,), others=False)).resolve("somebody")


@pytest.mark.slow
@given(st.binary(max_size=400) | st.dictionaries(st.text(max_size=12), st.none() | st.integers() | st.text(max_size=20)).map(
    lambda reported: json.dumps({"Version": 1, "Type": "ApiCall", "Service": "DynamoDB", "Timestamp": 1e12, **reported}).encode()
))  # fmt: skip
def test_any_datagram_is_an_event_or_ignored_for_a_reason(datagram: bytes) -> None:
    """The decoder raises only its documented error."""
    with contextlib.suppress(IgnoredError):
        csm.parse_event(datagram, at=1e9, services=frozenset({"DynamoDB"}))


def test_downtime_of_the_listener_is_unobserved_for_customers_that_continue() -> None:
    """Each affected interval is reported once, but not for customers that stopped earlier or began later."""
    activity = LastActivity(until=3_010.0, customers={"shop": 3_009.0, "stopped": 2_000.0, "late": 3_000.0})
    unheard = DowntimeReporter(activity, 3_700.0, late_seconds=86_400.0)
    reported = unheard.pop_unobserved("shop", 3_701.0)
    assert [(one.at, one.count, one.reason) for one in reported] == [
        (at, 1, "csm_away") for at in (3_010, 3_300, 3_600)
    ]
    assert (
        unheard.pop_unobserved("shop", 3_702.0)
        == unheard.pop_unobserved("stopped", 3_702.0)
        == unheard.pop_unobserved("new", 3_702.0)
        == ()
    )
    assert unheard.pop_unobserved("late", 4_100.0) == ()
    unheard.requeue("shop")
    assert unheard.pop_unobserved("shop", 3_703.0) == reported
    assert DowntimeReporter(LastActivity(), 3_700.0, late_seconds=86_400.0).pop_unobserved("shop", 3_701.0) == ()


@pytest.mark.slow
async def test_a_restarted_collector_reports_the_gap_for_each_customer(
    config_of: Callable[..., CollectorConfig],
) -> None:
    """It does so with the customer's first counts."""
    port = free_port()
    config = config_of(customers=CustomersConfig(csm_port=port))
    for _run in range(2):
        async with running(config) as client:
            await asyncio.sleep(0.1)
            send(port, event(), 3)
            async with asyncio.timeout(15):
                while sum(sum(row.counts.values()) for row in await client.rows(vantage="customer")) < 3 * (_run + 1):
                    await asyncio.sleep(0.1)
            _, missing = await client.get(f"/v1/unobserved?start={time.time() - 600}&end={time.time() + 600}")
        assert {(one["host"], one["endpoint"], one["reason"]) for one in missing} == (
            {("shop", "csm", "csm_away")} if _run else set()
        )
