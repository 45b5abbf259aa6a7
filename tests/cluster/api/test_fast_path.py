"""The fast path gives the same responses as the general path."""

import re

import msgspec
import pytest
from hypothesis import example, given
from hypothesis import strategies as st
from prometheus_client import CollectorRegistry

from cluster.api.connection import Request
from cluster.api.front import Front
from cluster.api.injection import NoFaults
from cluster.api.metrics import RouterMetrics
from cluster.config import ClusterConfig
from cluster.contract.store import ErrorKind, KeyAttribute, Partition, StoreError, Table
from tests.cluster.memory_store import MemoryStore

PARTITIONS = (Partition("p0", 0, 2**64 - 1, ("az1-node-1",)),)
VARIES = re.compile(rb"(x-amzn-RequestId: |Date: )[^\r]*")


def front(store=None, signatures="off"):
    """A router in front of two tables, one with a sort key and one with a number as its key; no socket."""
    store = store or MemoryStore()
    for name, hash_key, range_key in (
        ("orders", KeyAttribute("pk", "S"), KeyAttribute("sk", "S")),
        ("numbers", KeyAttribute("n", "N"), None),
    ):
        store.catalogue[name] = Table(
            name=name, id=name, hash_key=hash_key, range_key=range_key, partitions=PARTITIONS, created_at=0.0
        )
        store.items.setdefault(name, {})
    return Front(
        router="az1-router-1",
        store=store,
        config=ClusterConfig(signatures=signatures),
        hosts={},
        secrets={},
        faults=NoFaults(),
        metrics=RouterMetrics(CollectorRegistry(), version="1"),
    )


def request(operation, parameters):
    """As the connection hands it on."""
    headers = {"x-amz-target": f"DynamoDB_20120810.{operation}", "content-type": "application/x-amz-json-1.0"}
    return Request("POST", "/", headers, msgspec.json.encode(parameters), "standard")


async def both(sent, *, short=None, long=None):
    """The answer the short way (None: it does not take the request) and the long way, without what differs each time."""
    responses = []
    (short or front()).begin(sent, responses.append)
    (answer,) = responses
    wire = (await (long or front()).answer(sent)).wire(keep=True)
    return (None if answer is None else _parts(answer)), _parts(wire)


def _parts(wire):
    head, _, body = VARIES.sub(rb"\1", wire).partition(b"\r\n\r\n")
    return sorted(head.split(b"\r\n")), body


VALUES = st.recursive(
    st.one_of(
        st.builds(lambda text: {"S": text}, st.text(max_size=4)),
        st.sampled_from([{"N": "01.50"}, {"N": "x"}, {"BOOL": True}, {"NULL": True}, {"B": "YQ=="}, {"SS": ["a", "a"]}, {}, {"S": 1}]),
    ),
    lambda inner: st.builds(lambda members: {"M": members}, st.dictionaries(st.text(max_size=2), inner, max_size=2)),
    max_leaves=4,
)  # fmt: skip
ITEMS = st.fixed_dictionaries({}, optional={"pk": VALUES, "sk": VALUES, "n": VALUES, "other": VALUES})
KEY = {"pk": {"S": "a"}, "sk": {"S": "b"}}


@pytest.mark.slow
@given(
    item=ITEMS,
    table=st.sampled_from(["orders", "numbers", "absent", "x"]),
    more=st.fixed_dictionaries({}, optional={"ReturnValues": st.just("ALL_OLD"), "ConditionExpression": st.none()}),
)
@example(item={**KEY, "other": {"N": "01.50"}}, table="orders", more={})
async def test_a_put_and_later_reads_match_on_both_paths(item, table, more):
    short, long = front(), front()
    sent = request("PutItem", {"TableName": table, "Item": item, **more})
    quick, slow = await both(sent, short=short, long=long)
    assert quick in (None, slow)
    if quick is not None:
        key = {name: item[name] for name in ("pk", "sk")}
        for strong in (True, False):
            read = request("GetItem", {"TableName": table, "Key": key, "ConsistentRead": strong})
            quick, slow = await both(read, short=short, long=long)
            assert quick == slow
            assert b"Item" in slow[1]


@pytest.mark.slow
@given(key=ITEMS, more=st.fixed_dictionaries({}, optional={"ConsistentRead": st.sampled_from([True, None, 1])}))
@example(key=KEY, more={"ConsistentRead": True})
async def test_a_read_of_a_missing_item_matches_on_both_paths(key, more):
    """So does a read with an invalid key."""
    quick, slow = await both(request("GetItem", {"TableName": "orders", "Key": key, **more}))
    assert quick in (None, slow)


@pytest.mark.parametrize("kind", list(ErrorKind))
@pytest.mark.parametrize("operation", ["GetItem", "PutItem"])
async def test_errors_match_on_both_paths(kind, operation):
    """A refusal has the same words, status and headers."""
    store = MemoryStore(failing=StoreError(kind, "why"))
    sent = request(operation, {"TableName": "orders", "Item" if operation == "PutItem" else "Key": KEY})
    quick, slow = await both(sent, short=front(store), long=front(store))
    assert quick == slow


async def test_the_simplest_requests_take_the_fast_path():
    """Otherwise the tests above would prove nothing."""
    for operation, field in (("GetItem", "Key"), ("PutItem", "Item")):
        quick, _ = await both(request(operation, {"TableName": "orders", field: KEY}))
        assert quick is not None


async def test_the_setting_parse_requires_a_well_formed_signature_on_both_paths():
    router = front(signatures="parse")
    sent = request("GetItem", {"TableName": "orders", "Key": KEY})
    quick, slow = await both(sent, short=router, long=router)
    assert b"MissingAuthenticationToken" in slow[1]
    assert quick is None
    sent.headers["x-amz-date"] = "20260101T000000Z"
    sent.headers["authorization"] = (
        "AWS4-HMAC-SHA256 Credential=any/20260101/local/dynamodb/aws4_request, SignedHeaders=host, Signature=00"
    )
    quick, slow = await both(sent, short=router, long=router)
    assert quick == slow
