"""Secondary indexes as DynamoDB documents them, through boto3 against a region of three zones."""

import asyncio
import dataclasses
import itertools
import time
from decimal import Decimal
from types import SimpleNamespace

import boto3
import botocore.config
import pytest
from boto3.dynamodb.conditions import Attr, Key
from botocore.exceptions import ClientError

from canary.dynamodb.signature import Signer
from cluster.api.http import serve_router
from cluster.api.operations.tables import new_table
from cluster.config import Credential
from cluster.config.topology import Address
from cluster.storage.index_rows import IndexRows
from fivenines.practice.commands.restore_writer import write_table
from tests.cluster.api.front_world import HOST, in_thread
from tests.cluster.indexes.definitions import PLAIN, defined, index, paged
from tests.cluster.small_region import Region, small_config
from tests.ports import free_port

pytestmark = pytest.mark.slow

SCORES = [Decimal(text) for text in ("-105", "-100", "-1.01", "-1", "0", "2", "10")]
ITEMS = [
    {
        "pk": f"p{n % 11}",
        "sk": f"s{n}",
        "game": f"g{n % 2}",
        "score": SCORES[n % 7],
        "tag": "abc"[: 1 + n % 3],
        "note": n,
    }
    for n in range(60)
]
UNITS = {"ReadCapacityUnits": 3, "WriteCapacityUnits": 4}
GAME = Key("game").eq("g0")
INDEXED = PLAIN | {
    "AttributeDefinitions": defined("pk sk game score tag"),
    "GlobalSecondaryIndexes": [
        index("scores", "game", "score"),
        index("tags", "tag", kind="INCLUDE", NonKeyAttributes=["note"]),
        index("multi", "game tag", "score sk", "KEYS_ONLY"),
    ],
    "LocalSecondaryIndexes": [index("local", "pk", "score", "KEYS_ONLY")],
}


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    """A boto3 resource for a router of a live region."""
    folder = tmp_path_factory.mktemp("indexes")
    (folder / "secret").write_text("dummy")
    keys = (Credential(access_key_id="dummy", secret_access_key_file=folder / "secret"),)
    region = Region(small_config(folder, credentials=keys, tables=(), default_partitions=3))
    address = Address(HOST, free_port(HOST))

    async def serve(ready):
        try:
            await region.start()
            router = dataclasses.replace(region.topology.zones[0].routers[0], http={"standard": address})
            await serve_router(router, region.store(), region.config, region.topology, ready=ready)
        finally:
            for name in list(region.zones):
                await region.stop(name)

    with in_thread(serve), pytest.MonkeyPatch.context() as patch:
        patch.setenv("AWS_EC2_METADATA_DISABLED", "true")
        session = boto3.Session("dummy", "dummy", region_name=region.config.region)
        yield session.resource("dynamodb", endpoint_url=f"http://{address}", config=botocore.config.Config(proxies={}))


def until(holds):
    give_up_at = time.monotonic() + 60
    while not holds():
        assert time.monotonic() < give_up_at
        time.sleep(0.05)


def fill(table, items):
    with table.batch_writer() as batch:
        for item in items:
            batch.put_item(item)


@pytest.fixture(scope="module")
def games(store):
    """``ITEMS``, and one item that is in no index."""
    table = store.create_table(TableName="games", **INDEXED)
    fill(table, [{"pk": "p0", "sk": "sparse", "game": "g0"}, *ITEMS])
    until(lambda: table.scan(IndexName="scores")["Count"] == len(ITEMS))
    return table


@pytest.fixture(scope="module")
def scratch(store):
    """For tests that write."""
    return store.create_table(TableName="scratch", **INDEXED)


def names(items):
    return sorted(item["sk"] for item in items)


def invalid(text):
    return pytest.raises(ClientError, match=f"ValidationException.*{text}")


def active(table):
    table.reload()
    return {table.table_status, *(each["IndexStatus"] for each in table.global_secondary_indexes or ())} == {"ACTIVE"}


@pytest.mark.parametrize(
    ("condition", "scores"),
    [
        (GAME, SCORES),
        (GAME & Key("score").eq(-1), [-1]),
        (GAME & Key("score").lt(-100), SCORES[:1]),
        (GAME & Key("score").lte(-100), SCORES[:2]),
        (GAME & Key("score").gt(-1), SCORES[4:]),
        (GAME & Key("score").gte(-1), SCORES[3:]),
        (GAME & Key("score").between(-100, 2), SCORES[1:6]),
    ],
)
def test_a_query_pages_through_equal_keys_in_both_directions(games, condition, scores):
    """Each item in the range comes once, in numeric order."""
    query = {"IndexName": "scores", "KeyConditionExpression": condition, "Limit": 3}
    found = paged(games.query, **query)
    assert names(found) == names(item for item in ITEMS if item["game"] == "g0" and item["score"] in scores)
    assert found == sorted(found, key=lambda item: item["score"])
    assert paged(games.query, **query, ScanIndexForward=False) == found[::-1]


def test_segments_cover_a_sparse_index_once(games):
    """The item without a sort key is in none of them."""
    parts = [paged(games.scan, IndexName="multi", Segment=n, TotalSegments=3, Limit=7) for n in range(3)]
    assert names(itertools.chain(*parts)) == names(ITEMS)
    assert max(map(len, parts)) < len(ITEMS)


def test_keys_of_several_attributes_count_from_the_left(games):
    """All of the partition key is needed, and only the last condition may be an inequality."""
    both, score, prefix = GAME & Key("tag").eq("a"), Key("score").eq(-105), Key("sk").begins_with("s4")
    for condition, expected in ((both & score, ["s0", "s42"]), (both & score & prefix, ["s42"])):
        assert names(paged(games.query, IndexName="multi", KeyConditionExpression=condition)) == expected
    for condition in (GAME, both & prefix, both & Key("score").gt(1) & prefix):
        with invalid("Query"):
            games.query(IndexName="multi", KeyConditionExpression=condition)


def test_a_global_index_shows_its_projection(games):
    """Also with legacy KeyConditions. The cursor has the keys of the index and of the table."""
    legacy = {"tag": {"ComparisonOperator": "EQ", "AttributeValueList": ["a"]}}
    page = games.query(IndexName="tags", KeyConditions=legacy, Limit=1, ReturnConsumedCapacity="INDEXES")
    assert page["Items"] == [{"pk": "p0", "sk": "s0", "tag": "a", "note": 0}]
    assert page["LastEvaluatedKey"] == {"pk": "p0", "sk": "s0", "tag": "a"}
    assert page["ConsumedCapacity"]["GlobalSecondaryIndexes"] == {"tags": {"CapacityUnits": 0.5}}
    assert games.scan(IndexName="tags", FilterExpression=Attr("game").exists(), Select="COUNT")["Count"] == 0


def test_a_local_index_fetches_from_the_table(games):
    """For Select, projections and filters, at the price of one read an item."""
    query = {"IndexName": "local", "KeyConditionExpression": Key("pk").eq("p0"), "ConsistentRead": True, "Limit": 1}
    assert games.query(**query, FilterExpression=Attr("note").eq(0))["Items"] == [
        {"pk": "p0", "sk": "s0", "score": -105}
    ]
    assert games.query(**query, ProjectionExpression="note")["Items"] == [{"note": 0}]
    page = games.query(**query, Select="ALL_ATTRIBUTES", ReturnConsumedCapacity="TOTAL")
    assert (page["Items"], page["ConsumedCapacity"]["CapacityUnits"]) == (ITEMS[:1], 2)


@pytest.mark.parametrize(
    ("parameters", "text"),
    [
        ({"ConsistentRead": True}, "Consistent reads"),
        ({"Select": "ALL_ATTRIBUTES"}, "not ALL"),
        ({"ProjectionExpression": "game"}, "does not project"),
        ({"IndexName": "nothing"}, "specified index"),
        ({"FilterExpression": Attr("tag").eq("a")}, "non-primary key"),
        ({"ExclusiveStartKey": {"pk": "p", "sk": "s"}}, "starting key"),
        ({"ExclusiveStartKey": {"pk": "p", "sk": "s", "tag": "b"}}, "outside"),
        ({"KeyConditionExpression": Key("tag").eq(1)}, "type"),
    ],
)
def test_wrong_queries_are_refused(games, parameters, text):
    """The message names the cause."""
    with invalid(text):
        games.query(**{"IndexName": "tags", "KeyConditionExpression": Key("tag").eq("a")} | parameters)


@pytest.mark.parametrize("value", [1, "", None, "x" * 2049], ids=["number", "empty", "null", "long"])
def test_every_write_refuses_an_invalid_index_key(scratch, value):
    """Even when the index's other key is missing. Nothing of a batch is written."""
    key = {"pk": "bad", "sk": "a"}
    update = {"Key": key, "UpdateExpression": "SET game = :v", "ExpressionAttributeValues": {":v": value}}
    for write in (
        lambda: scratch.put_item(Item=key | {"game": value}),
        lambda: scratch.put_item(Item=key | {"game": value}, ReturnValues="ALL_OLD"),
        lambda: scratch.update_item(**update),
        lambda: fill(scratch, [key, key | {"sk": "b", "game": value}]),
    ):
        with invalid("IndexName: scores"):
            write()
    assert "Item" not in scratch.get_item(Key=key, ConsistentRead=True)


def test_writes_report_their_indexes(scratch):
    """An entry costs one unit to add, change or remove, two to move, and none when it stays."""
    key, reports = (
        {"pk": "units", "sk": "a"},
        {"ReturnConsumedCapacity": "INDEXES", "ReturnItemCollectionMetrics": "SIZE"},
    )
    metrics = {"ItemCollectionKey": {"pk": "units"}, "SizeEstimateRangeGB": [0, 1]}
    steps = (({"tag": "a"}, 1), ({"tag": "b"}, 2), ({"tag": "b", "x": 1}, 0), ({"tag": "b", "note": 1}, 1), ({}, 1))
    for attributes, units in steps:
        answer = scratch.put_item(Item=key | attributes, **reports)
        assert answer["ConsumedCapacity"]["CapacityUnits"] == 1 + units
        assert answer["ItemCollectionMetrics"] == metrics
    puts = [{"PutRequest": {"Item": key | {"sk": sk, "score": 1}}} for sk in "ab"]
    answer = scratch.meta.client.batch_write_item(RequestItems={"scratch": puts}, **reports)
    assert answer["ConsumedCapacity"][0]["LocalSecondaryIndexes"] == {"local": {"CapacityUnits": 2}}
    assert answer["ItemCollectionMetrics"] == {"scratch": [metrics]}


def test_a_transaction_keeps_the_indexes(scratch):
    """Its items appear in them, and an invalid key refuses all of it."""
    transact, key = scratch.meta.client.transact_write_items, {"pk": "together", "sk": "bad"}
    puts = [{"Put": {"TableName": "scratch", "Item": key | {"sk": sk, "score": n}}} for n, sk in enumerate("ba")]
    query = {"IndexName": "local", "KeyConditionExpression": Key("pk").eq("together"), "ConsistentRead": True}
    update = {"Key": key, "UpdateExpression": "SET game = :v", "ExpressionAttributeValues": {":v": 1}}
    for action, given in (("Put", {"Item": key | {"game": 1}}), ("Update", update)):
        with pytest.raises(ClientError, match="Validation"):
            transact(TransactItems=[*puts, {action: {"TableName": "scratch", **given}}])
    assert scratch.query(**query)["Items"] == []
    answer = transact(TransactItems=puts, ReturnConsumedCapacity="INDEXES", ReturnItemCollectionMetrics="SIZE")
    assert list(answer["ConsumedCapacity"][0]["LocalSecondaryIndexes"]) == ["local"]
    assert answer["ItemCollectionMetrics"]["scratch"][0]["ItemCollectionKey"] == {"pk": "together"}
    assert [item["sk"] for item in scratch.query(**query)["Items"]] == ["b", "a"]


def test_a_page_has_one_megabyte_of_projected_items(scratch):
    """Over all partitions."""
    fill(
        scratch,
        [{"pk": f"big{n}", "sk": "a", "game": "big", "tag": "big", "score": n, "x": "x" * 300_000} for n in range(5)],
    )
    until(lambda: scratch.query(IndexName="tags", KeyConditionExpression=Key("tag").eq("big"))["Count"] == 5)
    query = {"IndexName": "scores", "KeyConditionExpression": Key("game").eq("big"), "ProjectionExpression": "score"}
    assert scratch.query(**query)["Count"] == 3
    assert paged(scratch.query, **query) == [{"score": n} for n in range(5)]


def test_a_description_shows_the_indexes(games):
    """With their definitions, ARNs, counts and sizes."""
    assert active(games)
    assert games.attribute_definitions == INDEXED["AttributeDefinitions"]
    given = INDEXED["GlobalSecondaryIndexes"] + INDEXED["LocalSecondaryIndexes"]
    for each, shown in zip(given, games.global_secondary_indexes + games.local_secondary_indexes, strict=True):
        assert shown == shown | each | {"ItemCount": 60, "IndexArn": f"{games.table_arn}/index/{each['IndexName']}"}
    sizes = (len(f"pk{item['pk']}sk{item['sk']}tag{item['tag']}note") + 2 for item in ITEMS)
    assert games.global_secondary_indexes[1]["IndexSizeBytes"] == sum(sizes)


@pytest.mark.parametrize(
    ("kind", "indexes", "text"),
    [
        ("Global", [], "empty"),
        ("Global", [index("a b", "tag")], "pattern"),
        ("Global", [index("local", "tag")], "Duplicate"),
        ("Global", [index("one", "tag")], "not used"),
        ("Global", [index("one", "other")], "not defined"),
        ("Global", [index("one", "pk sk game score tag")], "at most 4"),
        ("Global", [index("one", "tag", kind="INCLUDE")], "NonKeyAttributes"),
        ("Global", [index("one", "tag") | {"ProvisionedThroughput": UNITS}], "should not"),
        ("Global", [index(f"no{n}", "tag") for n in range(21)], "limit of 20"),
        ("Global", [index(f"no{n}", "tag", "", "INCLUDE", NonKeyAttributes=list("abcdef")) for n in range(17)], "100"),
        ("Local", [index(f"no{n}", "pk", "tag") for n in range(6)], "limit of 5"),
        ("Local", [index("one", "game", "tag")], "leading hash key"),
        ("Local", [index("one", "pk")], "range key"),
    ],
)
def test_wrong_definitions_are_refused(store, kind, indexes, text):
    """The message names the cause."""
    with invalid(text):
        store.create_table(TableName="wrong", **INDEXED | {f"{kind}SecondaryIndexes": indexes})


def test_an_index_is_backfilled_changed_deleted_and_created_again(store, monkeypatch):
    """It is unreadable until it is complete, has the writes made meanwhile, and leaves out older invalid keys."""
    table = store.create_table(
        TableName="online", **PLAIN | {"BillingMode": "PROVISIONED"}, ProvisionedThroughput=UNITS
    )
    fill(table, [*ITEMS, {"pk": "p", "sk": "invalid", "tag": 1}])

    def change(key="pk", **action):
        answer = store.meta.client.update_table(
            TableName="online", AttributeDefinitions=defined(key), GlobalSecondaryIndexUpdates=[action]
        )
        return answer["TableDescription"]["GlobalSecondaryIndexes"][0]

    with monkeypatch.context() as held:
        held.setattr(IndexRows, "backfill", lambda *_: None)
        shown = change("tag", Create=index("late", "tag") | {"ProvisionedThroughput": UNITS})
        assert (shown["IndexStatus"], shown["Backfilling"]) == ("CREATING", True)
        with invalid("backfilling"):
            table.scan(IndexName="late")
        assert "ItemCollectionMetrics" not in table.delete_item(
            Key={"pk": "p0", "sk": "s0"}, ReturnItemCollectionMetrics="SIZE"
        )
        table.update_item(Key={"pk": "p", "sk": "invalid"}, AttributeUpdates={"game": {"Value": "new"}})
    until(lambda: active(table))
    assert names(paged(table.scan, IndexName="late")) == names(ITEMS[1:])
    shown = change(Update={"IndexName": "late", "ProvisionedThroughput": UNITS | {"ReadCapacityUnits": 9}})
    assert shown["ProvisionedThroughput"]["ReadCapacityUnits"] == 9
    assert change(Delete={"IndexName": "late"})["IndexStatus"] == "DELETING"
    with pytest.raises(ClientError, match="ResourceNotFound"):
        change(Delete={"IndexName": "late"})
    change("game", Create=index("late", "game") | {"ProvisionedThroughput": UNITS})
    until(lambda: active(table))
    assert table.attribute_definitions == defined("pk sk game")
    assert names(paged(table.query, IndexName="late", KeyConditionExpression=Key("game").eq("new"))) == ["invalid"]


def test_a_restore_has_every_index_and_every_item(store):
    """Also an item whose key is invalid for an index."""
    items = [{"pk": {"S": "p"}, "sk": {"S": kind}, "tag": {kind: "1"}, "score": {"N": "1"}} for kind in "NS"]
    restored = SimpleNamespace(
        table=new_table(INDEXED | {"TableName": "old"}, table_id="old", at=0), items=lambda: items
    )
    meta = store.meta.client.meta
    signer = Signer("dummy", "dummy", meta.region_name)
    asyncio.run(write_table(restored, "restored", endpoint=meta.endpoint_url, signer=signer, progress=lambda _: None))
    table = store.Table("restored")
    until(lambda: active(table))
    assert len(table.global_secondary_indexes) == 3
    assert [names(paged(table.scan, IndexName=name)) for name in ("local", "tags")] == [["N", "S"], ["S"]]
