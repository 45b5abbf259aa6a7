"""A failure in one zone triggers prompt probes from the others, within a budget and counted separately."""

import asyncio
from pathlib import Path
from typing import Any

import pytest

from canary.config.transport import JetStreamConfig
from canary.schedule.confirmations import DUPLICATE_SECONDS, Confirmer
from canary.schedule.plan import Cell, PartitionKey
from collector.config import CollectorConfig
from collector.config.jetstream import JetStreamIntakeConfig
from fivenines_core.wire.categories import Connection, Level, OperationClass, Outcome
from fivenines_core.wire.confirmation import ConfirmationRequest
from tests.canary.reporting.transports import Nats
from tests.canary.running.fake_stack import call, free_ports
from tests.canary.running.fake_stack import running as canary
from tests.canary.world import config, dns_server, store_server
from tests.collector.samples import Client
from tests.collector.samples import running as collector
from tests.ports import free_port

CELL = Cell(3, "standard", OperationClass.WRITE, Connection.FRESH)
ALONE = {"extra_probes_per_second": 0.0, "close_probes_per_second": 0.0}
"""Nothing else asks again."""
KEYS = (PartitionKey("canary-1", "p-1"), PartitionKey("canary-2", "p-2"))


def ask(**changes: Any) -> ConfirmationRequest:
    known: dict[str, Any] = {
        "number": 1,
        "at": 0.0,
        "zone": "az1",
        "host": "az1-canary-1",
        "check": "standard",
        "operation": OperationClass.WRITE,
        "connection": Connection.FRESH,
        "partition": "p-2",
        "address": "127.0.1.1:8443",
    }
    return ConfirmationRequest(**{**known, **changes})


def test_another_zones_failure_is_confirmed_at_the_same_target() -> None:
    """The same cell, the same partition's key, the same address; a partition without a key goes by the turn."""
    confirmer = Confirmer("az2", [CELL], 10)
    found = confirmer.accept(ask(), KEYS, 100.0)
    assert found is not None
    assert (found.cell, found.key, found.address) == (CELL, KEYS[1], "127.0.1.1:8443")
    found = confirmer.accept(ask(partition="p-9"), KEYS, 100.0 + DUPLICATE_SECONDS)
    assert found is not None
    assert found.key is None


def test_requests_for_the_own_zone_unknown_cells_and_duplicates_are_skipped_and_counted() -> None:
    confirmer = Confirmer("az2", [CELL], 10)
    assert confirmer.accept(ask(zone="az2"), KEYS, 0.0) is None
    assert confirmer.accept(ask(check="other"), KEYS, 0.0) is None
    assert confirmer.accept(ask(), KEYS, 0.0) is not None
    assert confirmer.accept(ask(number=77), KEYS, 0.1) is None
    assert confirmer.counts == {"looked": 1, "own_zone": 1, "unknown_cell": 1, "twice": 1, "budget": 0}


def test_the_budget_for_a_minute_is_not_exceeded() -> None:
    """The next minute has a new one."""
    cells = [Cell(i, f"e{i}", OperationClass.WRITE, Connection.FRESH) for i in range(5)]
    confirmer = Confirmer("az2", cells, 3)
    taken = [confirmer.accept(ask(check=cell.check), KEYS, 10.0 + i) for i, cell in enumerate(cells)]
    assert [found is not None for found in taken] == [True, True, True, False, False]
    assert confirmer.accept(ask(check="e4"), KEYS, 71.0) is not None


async def confirmations(client: Client) -> list[dict[str, Any]]:
    """Return the ledger's rows of confirmation probes."""
    rows = (await client.get("/v1/intervals?start=0&end=9999999999"))[1]
    return [row for row in rows if row["series"].get("level") == "confirm"]


async def until_confirmed(client: Client) -> list[dict[str, Any]]:
    async with asyncio.timeout(15):
        while not (rows := await confirmations(client)):
            await asyncio.sleep(0.1)
    return rows


@pytest.mark.slow
async def test_one_zones_failure_is_confirmed_by_the_others_and_counted_separately(tmp_path: Path) -> None:
    """A cell of az1 fails, and az2 probes it at once. The ledger counts that only as a confirmation."""
    settings = CollectorConfig(port=free_port(), data_dir=tmp_path / "ledger")
    async with dns_server() as dns, store_server() as store, collector(settings) as client:
        ports = free_ports()
        overrides = {"cadence_seconds": 30.0, "hosts_per_zone": 1, "zones": ("az1", "az2"), **ALONE}
        both = config(dns, store, (client.base,), ports, **overrides)
        # What az1 asks from now on fails; the plan of az2 has nothing to ask for half a minute.
        async with canary(both, "az2") as other_zone:
            await until_listening(ports["az2"])
            store.hook = fails_for("az1-canary-1")
            async with canary(both.model_copy(update={"cadence_seconds": 0.5}), "az1"):
                rows = await until_confirmed(client)
                page = (await call(ports["az2"], "/metrics"))[1].decode()
        del other_zone
    assert {row["series"]["host"] for row in rows} == {"az2-canary-1"}
    assert 'canary_confirm_asks_total{result="looked"}' in page
    assert "canary_confirm_probes_total{" in page


@pytest.mark.slow
async def test_all_zones_watch_a_failed_cell_and_count_that_separately(tmp_path: Path) -> None:
    """Both zones probe it repeatedly, although az2 has no planned probe for half a minute."""
    settings = CollectorConfig(port=free_port(), data_dir=tmp_path / "ledger")
    async with dns_server() as dns, store_server() as store, collector(settings) as client:
        ports = free_ports()
        overrides = {
            "cadence_seconds": 30.0,
            "hosts_per_zone": 1,
            "zones": ("az1", "az2"),
            "extra_probes_per_second": 0.0,
        }
        both = config(dns, store, (client.base,), ports, **overrides)
        async with canary(both, "az2"):
            await until_listening(ports["az2"])
            store.hook = fails_for("az1-canary-1")
            async with canary(both.model_copy(update={"cadence_seconds": 2.0}), "az1"), asyncio.timeout(25):
                seen: dict[str, int] = {}
                while min(seen.get("az1-canary-1", 0), seen.get("az2-canary-1", 0)) < 5:
                    await asyncio.sleep(0.2)
                    rows = await confirmations(client)
                    for host in {row["series"]["host"] for row in rows}:
                        seen[host] = sum(sum(r["counts"].values()) for r in rows if r["series"]["host"] == host)


def fails_for(host: str) -> Any:
    """Respond with 500 to this host alone.

    GetItem is spared, because the other zone reads this host's items with it.
    """

    def hook(target: str, parameters: dict[str, Any]) -> Any:
        error = b'{"__type": "com.amazonaws.dynamodb.v20120810#InternalServerError", "message": "broken"}'
        return (500, {}, error) if target != "GetItem" and f"/{host}/" in str(parameters) else None

    return hook


async def until_listening(port: int) -> None:
    """The admin port answers, and a moment for the first poll of the board."""
    async with asyncio.timeout(10):
        while True:
            try:
                await call(port, "/metrics")
            except OSError:
                await asyncio.sleep(0.05)
            else:
                break
    await asyncio.sleep(1.0)


@pytest.mark.peer("nats-server")
async def test_confirmation_requests_travel_over_nats_as_well(tmp_path: Path) -> None:
    nats = Nats(tmp_path)
    await nats.start()
    settings = CollectorConfig(
        port=free_port(), data_dir=tmp_path / "ledger", jetstream=JetStreamIntakeConfig(servers=(nats.url,))
    )
    try:
        async with dns_server() as dns, store_server() as store, collector(settings) as client:
            ports = free_ports()
            overrides = {"cadence_seconds": 30.0, "hosts_per_zone": 1, "zones": ("az1", "az2")}
            stream = JetStreamConfig(servers=(nats.url,))
            both = config(dns, store, (), ports, jetstream=stream, **ALONE, **overrides)
            async with canary(both, "az2"):
                await until_listening(ports["az2"])
                store.hook = fails_for("az1-canary-1")
                async with canary(both.model_copy(update={"cadence_seconds": 0.5}), "az1"):
                    rows = await until_confirmed(client)
    finally:
        await nats.kill()
    assert {row["series"]["host"] for row in rows} == {"az2-canary-1"}
    assert all(sum(row["counts"].values()) == row["counts"].get(Outcome.SUCCESS.value, 0) for row in rows)
    assert {row["series"]["level"] for row in rows} == {Level.CONFIRM.value}
