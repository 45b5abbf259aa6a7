"""DynamoDB probes against the bundled store's router and against moto."""

import contextlib
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from time import monotonic, time

import boto3
import pytest
from moto.server import ThreadedMotoServer

from canary.client.attempt import AttemptRequest, HttpClient
from canary.client.faults import Party
from canary.client.network import Network
from canary.client.path import PathMap
from canary.client.pool import ConnectionPool
from canary.client.resolver import Resolver
from canary.client.tls import tls_context
from canary.config import CanaryConfig, EndpointConfig
from canary.config.tables import tables
from canary.dynamodb import requests
from canary.dynamodb.history import WriteHistory
from canary.dynamodb.probes import OperationBuilder, ProbeTurn
from canary.dynamodb.signature import Signer
from canary.dynamodb.table_probes import verdict_of
from canary.schedule.plan import Cell, PartitionKey, hosts
from fivenines_core.wire.categories import Connection, OperationClass
from tests.cluster.api.front_world import ACCESS_KEY_ID, SECRET, create, serving

KEYS = tuple(PartitionKey(f"canary-{n}", None) for n in range(5))


@dataclass(frozen=True)
class Store:
    """Where it is, and how to sign for it."""

    host: str
    port: int
    signer: Signer


@contextlib.contextmanager
def bundled(folder: Path) -> Iterator[Store]:
    """A router of the bundled store."""
    with serving(folder) as world:
        create(world.client(), "canary")
        address = world.router.http["standard"]
        yield Store(address.host, address.port, Signer(ACCESS_KEY_ID, SECRET, "eu-north-1"))


@contextlib.contextmanager
def moto() -> Iterator[Store]:
    """Another implementation, in a thread of its own."""
    server = ThreadedMotoServer(ip_address="127.0.0.1", port=0)
    server.start()
    try:
        host, port = server.get_host_and_port()
        client = boto3.client(
            "dynamodb",
            endpoint_url=f"http://{host}:{port}",
            region_name="eu-north-1",
            aws_access_key_id=ACCESS_KEY_ID,
            aws_secret_access_key=SECRET,
        )
        create(client, "canary")
        yield Store(host, port, Signer(ACCESS_KEY_ID, SECRET, "eu-north-1"))
        client.delete_table(TableName="canary")  # the process keeps moto's tables
    finally:
        server.stop()


@pytest.fixture(params=["bundled", "moto"])
def store(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Store]:
    with bundled(tmp_path) if request.param == "bundled" else moto() as served:
        yield served


class Canary:
    """One host that probes as the worker does, one request at a time."""

    def __init__(self, store: Store, name: str = "az1-canary-1", boot: str = "boot") -> None:
        config = CanaryConfig(endpoints=(EndpointConfig(name="standard", host=store.host, port=store.port, tls=False),))
        self.everyone = hosts(config)
        me = next(host for host in self.everyone if host.name == name)
        history = WriteHistory(boot, first_version=1000, began=monotonic() - 100)
        self.questions = OperationBuilder(tables(config)[0], me, self.everyone, history)
        network = Network(Party(me.name, me.zone, "canary"), {}, PathMap(config))
        self.client = HttpClient(Resolver(None), network, ConnectionPool(), tls_context(None))
        self.endpoint = config.endpoints[0]
        self.signer = store.signer

    async def ask(self, operation: OperationClass, number: int) -> tuple[str, str]:
        """The request's name, and the reason of a failure (empty: success)."""
        cell = Cell(0, "standard", operation, Connection.POOLED)
        built = self.questions.build(cell, ProbeTurn(number, KEYS, monotonic(), int(time() * 1000)))
        request = AttemptRequest(
            self.endpoint,
            Connection.POOLED,
            0,
            lambda host: requests.request(built.request, host, self.signer, time(), call_id="x"),
            monotonic() + 60,  # moto runs in this process, and is slow on a busy machine
        )
        trace = await self.client.attempt(request)
        verdict = verdict_of(built, trace)
        built.on_end(not verdict.reason, trace.ended)
        assert not verdict.reason, (verdict, trace.body)
        return built.request.target.rpartition(".")[2], verdict.reason


@pytest.mark.slow
async def test_writes_reads_and_deletes_pass(store: Store) -> None:
    """Eight rounds over five keys: main and brief items written, deleted, read strongly and eventually, queried, in batches."""
    canary, seen = Canary(store), set[str]()
    try:
        for number in range(len(KEYS) * 8):
            for operation in ("write", "strong_read", "eventual_read", "query", "batch"):
                seen.add((await canary.ask(OperationClass(operation), number))[0])
    finally:
        canary.client.pool.close()
    assert seen == {"PutItem", "DeleteItem", "GetItem", "Query", "BatchGetItem"}


@pytest.mark.slow
async def test_two_zones_read_each_others_items_successfully(store: Store) -> None:
    writer, reader = Canary(store), Canary(store, "az2-canary-1", "other")
    for number in range(len(KEYS) * 12):
        await writer.ask(OperationClass.WRITE, number)
        await reader.ask(OperationClass.STRONG_READ, number)
        await reader.ask(OperationClass.EVENTUAL_READ, number)
    for canary in (writer, reader):
        canary.client.pool.close()


@pytest.mark.slow
async def test_the_control_plane_describes_and_lists(store: Store) -> None:
    """Two descriptions, then a list."""
    canary = Canary(store)
    names = [(await canary.ask(OperationClass.CONTROL, number))[0] for number in range(3)]
    canary.client.pool.close()
    assert sorted(names) == ["DescribeTable", "DescribeTable", "ListTables"]


@pytest.mark.slow
async def test_transactions_are_written_and_read_whole(tmp_path: Path) -> None:
    """Against moto: pairs over two partitions, written in one round over the keys and read in the next."""
    with moto() as store:
        canary = Canary(store)
        names = [(await canary.ask(OperationClass.TRANSACTION, number))[0] for number in range(len(KEYS) * 4)]
        canary.client.pool.close()
    assert names == (["TransactWriteItems"] * len(KEYS) + ["TransactGetItems"] * len(KEYS)) * 2
