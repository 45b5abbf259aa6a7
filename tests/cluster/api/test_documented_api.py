"""boto3 against the replicated store: legacy parameters, limits and edge cases, as DynamoDB's API reference has them."""

import uuid

import boto3
import botocore.config
import pytest
from botocore.exceptions import ClientError

from tests.cluster.api.front_world import create
from tests.cluster.api.replicated_store import url

__all__ = ["url"]  # fixtures

INVALID, FAILED = "ValidationException", "ConditionalCheckFailedException"
ARN = "arn:aws:dynamodb:local:000000000001:table/things"
ITEM = {
    "n": 10,
    "s": "hello",
    "b": b"\x00\xff",
    "set": {"x", "y"},
    "list": [1, "a"],
    "null": None,
    "a.b": 1,
    "a": {"b": 2},
}


@pytest.fixture(scope="module")
def table(url):
    """A table with a numeric sort key. boto3 sends wrong requests unchecked, and retries throttled ones."""
    config = botocore.config.Config(parameter_validation=False, proxies={})
    session = boto3.Session("key", "secret", region_name="local")
    resource = session.resource("dynamodb", endpoint_url=url, config=config)
    create(resource.meta.client, "things", sort="N")
    return resource.Table("things")


@pytest.fixture
def absent():
    """A key without an item."""
    return {"pk": uuid.uuid4().hex, "sk": 0}


@pytest.fixture
def key(table, absent):
    """The key of a fresh ITEM."""
    table.put_item(Item=absent | ITEM)
    return absent


def when(operator, *operands):
    return {"ComparisonOperator": operator, "AttributeValueList": list(operands)}


def outcome(call, **parameters):
    try:
        call(**parameters)
    except ClientError as error:
        return error.response["Error"]["Code"]
    return "ok"


def read(table, key, **parameters):
    return table.get_item(Key=key, ConsistentRead=True, **parameters).get("Item")


def query(table, key, sort=None, **parameters):
    conditions = {"pk": when("EQ", key["pk"])} | ({"sk": sort} if sort else {})
    return table.query(KeyConditions=conditions, ConsistentRead=True, **parameters)


# --- legacy parameters ----------------------------------------------------------------------------------------------------

TRUE = [
    ("n", "EQ", 10), ("set", "EQ", {"y", "x"}), ("a", "EQ", {"b": 2}), ("a.b", "EQ", 1), ("n", "NE", "10"), ("no", "NE", 1),
    ("n", "LE", 10), ("n", "LT", 11), ("n", "GE", 10), ("n", "GT", 9), ("b", "GT", b"\x00\x01"), ("null", "NOT_NULL"),
    ("no", "NULL"), ("s", "CONTAINS", "ell"), ("set", "CONTAINS", "x"), ("list", "CONTAINS", 1), ("s", "NOT_CONTAINS", "z"),
    ("s", "BEGINS_WITH", "he"), ("b", "BEGINS_WITH", b"\x00"), ("n", "IN", 1, 10), ("n", "BETWEEN", 9, 10),
]  # fmt: skip
FALSE = [
    ("n", "EQ", "10"), ("a.b", "EQ", 2), ("n", "NE", 10), ("n", "LE", 9), ("n", "LT", 10), ("n", "GE", 11), ("n", "GT", 10),
    ("n", "GT", "1"), ("no", "NOT_NULL"), ("null", "NULL"), ("set", "CONTAINS", "z"), ("set", "NOT_CONTAINS", "x"),
    ("no", "NOT_CONTAINS", "x"), ("s", "BEGINS_WITH", "el"), ("set", "IN", "x"), ("n", "BETWEEN", 11, 12),
]  # fmt: skip


@pytest.mark.slow
@pytest.mark.parametrize("case", TRUE + FALSE)
def test_an_operator_means_the_same_in_writes_and_filters(table, key, case):
    """Expected, QueryFilter and ScanFilter all decide as documented."""
    condition, holds = {case[0]: when(*case[1:])}, case in TRUE
    queried = query(table, key, QueryFilter=condition)["Count"]
    scanned = table.scan(ScanFilter=condition | {"pk": when("EQ", key["pk"])}, ConsistentRead=True)["Count"]
    deleted = outcome(table.delete_item, Key=key, Expected=condition)
    assert (queried, scanned, deleted) == ((1, 1, "ok") if holds else (0, 0, FAILED))


@pytest.mark.slow
def test_value_and_exists_guard_a_put(table, absent):
    """A put with Expected never takes the unconditional fast path."""
    for version, expected, result in [
        (1, {"Exists": False}, "ok"),
        (2, {"Exists": False}, FAILED),
        (3, {"Value": 1}, "ok"),
        (4, {"Value": 1, "Exists": True}, FAILED),
        (5, {"Value": 1, "ComparisonOperator": "GT"}, "ok"),
    ]:
        item = absent | {"sk": "text keys are eligible", "v": version}
        assert outcome(table.meta.client.put_item, TableName="canary", Item=item, Expected={"v": expected}) == result


@pytest.mark.slow
def test_or_joins_conditions_but_never_key_conditions(table, key):
    """AND is the default."""
    half = {"s": when("NOT_CONTAINS", "h"), "n": when("BETWEEN", 1, 10)}
    assert outcome(table.update_item, Key=key, Expected=half) == FAILED
    assert outcome(table.update_item, Key=key, Expected=half, ConditionalOperator="OR") == "ok"
    assert query(table, key, when("EQ", 0), QueryFilter=half, ConditionalOperator="OR")["Count"] == 1
    assert query(table, key, when("EQ", 1), QueryFilter=half, ConditionalOperator="OR")["Count"] == 0


@pytest.mark.slow
def test_key_conditions_select_a_range(table, key):
    """They take only operators that describe a range, and QueryFilter takes no keys."""
    for number in (1, 2):
        table.put_item(Item=key | {"sk": number})
    for sort, wanted in [(when("LT", 1), [0]), (when("GE", 1), [1, 2]), (when("BETWEEN", 0, 1), [0, 1])]:
        assert [item["sk"] for item in query(table, key, sort)["Items"]] == wanted
    for wrong in ({"sort": when("NE", 1)}, {"sort": when("EQ", "1")}, {"QueryFilter": {"sk": when("EQ", 1)}}):
        assert outcome(query, table=table, key=key, **wrong) == INVALID


def test_key_conditions_may_stand_beside_other_expressions(table, key):
    """The caller's placeholders keep their meaning, and undefined ones stay undefined."""
    own = {"ExpressionAttributeNames": {"#1": "n"}, "ExpressionAttributeValues": {":0": 10}}
    assert query(table, key, FilterExpression="#1 = :0", ProjectionExpression="s", **own)["Items"] == [{"s": "hello"}]
    assert outcome(query, table=table, key=key, FilterExpression="n = :0") == INVALID
    assert outcome(query, table=table, key=key, KeyConditionExpression="#1 = :0", **own) == INVALID


def test_attributes_to_get_names_top_level_attributes_in_every_read(table, key):
    """A dot is part of the name, and reserved words are allowed."""
    parameters, wanted = {"AttributesToGet": ["a.b", "null", "no"]}, {"a.b": 1, "null": None}
    assert read(table, key, **parameters) == wanted
    assert query(table, key, Select="SPECIFIC_ATTRIBUTES", **parameters)["Items"] == [wanted]
    assert table.scan(ScanFilter={"pk": when("EQ", key["pk"])}, ConsistentRead=True, **parameters)["Items"] == [wanted]
    batch = table.meta.client.batch_get_item(
        RequestItems={"things": {"Keys": [key], "ConsistentRead": True, **parameters}}
    )
    assert batch["Responses"] == {"things": [wanted]}
    for wrong in ([], ["n", "n"]):
        assert outcome(table.get_item, Key=key, AttributesToGet=wrong) == INVALID


def test_attribute_updates_put_add_and_delete(table, key):
    """PUT is the default, and ADD starts from nothing."""
    added = {"n": -3, "count": 2, "new": {1}, "list": [2]}
    updates = {name: {"Action": "ADD", "Value": value} for name, value in added.items()}
    updates |= {"a.b": {"Value": 5}, "s": {"Action": "DELETE"}, "set": {"Action": "DELETE", "Value": {"x"}}}
    changed = table.update_item(Key=key, AttributeUpdates=updates, ReturnValues="UPDATED_NEW")["Attributes"]
    assert changed == {"n": 7, "count": 2, "new": {1}, "list": [1, "a", 2], "a.b": 5, "set": {"y"}}
    assert read(table, key) == key | {name: ITEM[name] for name in ("a", "b", "null")} | changed


WRONG_CONDITIONS = [
    {}, {"Exists": True}, {"Exists": False, "Value": 1}, {"AttributeValueList": [1]}, when("EQ", 1) | {"Value": 1},
    when("NULL") | {"Exists": False}, when("eq", 1), when("EQ"), when("EQ", 1, 2), when("NULL", 1), when("IN"),
    when("IN", 1, "a"), when("LT", {1}), when("CONTAINS", [1]), when("BEGINS_WITH", 1), when("BETWEEN", 10, 9),
    when("BETWEEN", 1, "a"),
]  # fmt: skip
WRONG_UPDATES = [
    {}, {"Action": "ADD"}, {"Action": "SET", "Value": 1}, {"Action": "ADD", "Value": "a"}, {"Action": "ADD", "Value": {1}},
    {"Action": "DELETE", "Value": 10},
]  # fmt: skip


@pytest.mark.slow
@pytest.mark.parametrize(
    "wrong",
    [
        *({"Expected": {"n": condition}} for condition in WRONG_CONDITIONS),
        *({"AttributeUpdates": {"n": update}} for update in WRONG_UPDATES),
        {"AttributeUpdates": {"sk": {"Value": 1}}},
        {"ConditionalOperator": "OR"},
        {"Expected": {"n": {"Value": 10}}, "ConditionalOperator": "XOR"},
        {"Expected": {"n": {"Value": 10}}, "ExpressionAttributeNames": {"#n": "n"}},
    ],
)
def test_wrong_legacy_parameters_are_refused(table, key, wrong):
    """Each is a ValidationException."""
    assert outcome(table.update_item, Key=key, **wrong) == INVALID


def test_mixing_both_forms_is_refused(table, key):
    """The message names the parameters of both kinds."""
    with pytest.raises(ClientError, match=r"ValidationException.*\{Expected\}.*\{UpdateExpression\}"):
        table.update_item(Key=key, Expected={"n": {"Value": 10}}, UpdateExpression="REMOVE n")


@pytest.mark.slow
def test_the_limits_of_expressions_do_not_apply_to_legacy_parameters(table, absent):
    """1,000 attributes exceed 4 KB, 300 operators and 100 operands of IN."""
    wide = {f"a{number}": number for number in range(1000)}
    values = {name: {"Value": number} for name, number in wide.items()}
    table.update_item(Key=absent, AttributeUpdates=values)
    assert read(table, absent, AttributesToGet=list(wide)) == wide
    assert query(table, absent, QueryFilter={"a999": when("IN", *range(1000))}, Select="COUNT")["Count"] == 1
    assert outcome(table.delete_item, Key=absent, Expected=values) == "ok"


def test_written_expressions_and_huge_legacy_parameters_stay_limited(table, absent):
    """KeyConditions lifts no limit of the expression beside it."""
    names = [f"a{number}" for number in range(10_001)]
    assert outcome(query, table=table, key=absent, ProjectionExpression=",".join(names[:1000])) == INVALID
    assert outcome(table.get_item, Key=absent, AttributesToGet=names) == INVALID


# --- edge cases and limits ------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("update", "created"),
    [
        ({"UpdateExpression": "REMOVE a"}, None),
        ({"UpdateExpression": "REMOVE a DELETE b :b", "ExpressionAttributeValues": {":b": {1}}}, None),
        ({"AttributeUpdates": {"a": {"Action": "DELETE"}}}, None),
        ({"UpdateExpression": "REMOVE a ADD b :b", "ExpressionAttributeValues": {":b": 1}}, {"b": 1}),
        ({"AttributeUpdates": {}, "Expected": {}}, {}),
        ({}, {}),
    ],
)
def test_an_update_that_only_removes_creates_no_item(table, absent, update, created):
    """Every other update does, even an empty one."""
    shown = table.update_item(Key=absent, ReturnValues="ALL_NEW", **update).get("Attributes")
    assert shown == read(table, absent) == (None if created is None else absent | created)


def test_two_missing_attributes_are_unequal(table, key):
    """They are neither equal nor ordered."""
    results = [outcome(table.update_item, Key=key, ConditionExpression=text) for text in ("x <> y", "x = y", "x <= y")]
    assert results == ["ok", FAILED, FAILED]
    assert query(table, key, FilterExpression="a.x <> a.y")["Count"] == 1


@pytest.mark.parametrize(("value", "size"), [("😀", 2), ("aé€😀", 5), ({"😀"}, 1), ("😀".encode(), 4)])
def test_the_size_of_a_text_is_in_utf_16_units(table, absent, value, size):
    """Sets count members, and binaries bytes."""
    table.put_item(Item=absent | {"v": value})
    assert query(table, absent, FilterExpression="size(v) = :n", ExpressionAttributeValues={":n": size})["Count"] == 1


def test_a_batch_write_costs_a_unit_for_each_kilobyte_of_the_larger_item(table, absent):
    """Replacing and deleting cost as much as the old item."""

    def units(*requests):
        answer = table.meta.client.batch_write_item(
            RequestItems={"things": list(requests)}, ReturnConsumedCapacity="TOTAL"
        )
        return answer["ConsumedCapacity"][0]["CapacityUnits"]

    other = absent | {"sk": 1}
    assert units(*({"PutRequest": {"Item": k | {"v": "x" * n}}} for k, n in ((absent, 2500), (other, 1100)))) == 5
    assert units({"PutRequest": {"Item": absent}}, {"DeleteRequest": {"Key": other}}) == 5
    assert units({"DeleteRequest": {"Key": other}}) == 1


@pytest.mark.slow
def test_a_page_has_at_most_a_megabyte(table):
    """Three items of 300 KB fill a page, also across partitions, and paging loses none."""
    client = table.meta.client
    create(client, "large", sort="N")
    for number, pk in enumerate("aaaaabcdef"):
        client.put_item(TableName="large", Item={"pk": pk, "sk": number, "v": "x" * 300_000})

    def pages(operation, **parameters):
        found = client.get_paginator(operation).paginate(
            TableName="large", ConsistentRead=True, AttributesToGet=["sk"], **parameters
        )
        return [[item["sk"] for item in page["Items"]] for page in found]

    scanned = pages("scan")
    assert [len(page) for page in scanned] == [3, 3, 3, 1]
    assert sorted(number for page in scanned for number in page) == list(range(10))
    assert pages("query", KeyConditions={"pk": when("EQ", "a")}, ScanIndexForward=False) == [[4, 3, 2], [1, 0]]


@pytest.mark.parametrize(
    ("name", "types", "result"),
    [("k", "SN", INVALID), ("k", "SS", INVALID), ("", "S", INVALID), ("k" * 256, "S", INVALID), ("k" * 255, "S", "ok")],
    ids=["two types", "twice", "empty", "too long", "longest"],
)
def test_a_key_attribute_is_defined_once_with_a_short_name(table, name, types, result):
    """The name has 1 to 255 characters."""
    assert result == outcome(
        table.meta.client.create_table,
        TableName="keys",
        BillingMode="PAY_PER_REQUEST",
        KeySchema=[{"AttributeName": name, "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": name, "AttributeType": kind} for kind in types],
    )


@pytest.mark.parametrize(("ending", "result"), [("a", "ok"), ("é", INVALID)])
def test_a_name_has_at_most_65535_bytes_wherever_it_stands(table, absent, ending, result):
    """Bytes count, not characters."""
    name = "é" * 32767 + ending
    assert outcome(table.put_item, Item=absent | {name: 1}) == result
    assert outcome(table.put_item, Item=absent | {"l": [{name: 1}]}) == result
    assert outcome(table.get_item, Key=absent, AttributesToGet=[name]) == result
    assert (
        outcome(table.get_item, Key=absent, ProjectionExpression="#n", ExpressionAttributeNames={"#n": name}) == result
    )


def test_deep_expressions_are_evaluated(table, absent):
    """Both fill most of their 4 KB or 300 operators with nesting."""
    table.update_item(
        Key=absent,
        UpdateExpression="SET l = " + "if_not_exists(l," * 230 + ":l" + ")" * 230,
        ConditionExpression="NOT (" * 299 + "l = :l" + ")" * 299,
        ExpressionAttributeValues={":l": [1]},
    )
    assert read(table, absent)["l"] == [1]


@pytest.mark.parametrize("foreign", [ARN.replace("local", "eu-west-1"), ARN.replace("01:", "02:")])
def test_a_foreign_arn_never_reaches_the_local_table(table, key, foreign):
    """The table's own ARN does."""
    client = table.meta.client
    assert outcome(client.delete_item, TableName=foreign, Key=key) == INVALID
    assert outcome(client.delete_table, TableName=foreign) == INVALID
    assert outcome(client.batch_write_item, RequestItems={foreign: [{"DeleteRequest": {"Key": key}}]}) == INVALID
    assert outcome(client.batch_get_item, RequestItems={foreign: {"Keys": [key]}}) == INVALID
    assert client.get_item(TableName=ARN, Key=key, ConsistentRead=True)["Item"] == key | ITEM


@pytest.mark.parametrize("forward", [True, False])
@pytest.mark.parametrize(
    ("operator", "inside"), [("LT", [-1]), ("LE", [-1, 0]), ("EQ", [0]), ("GE", [0, 1]), ("GT", [1])]
)
def test_a_start_key_must_meet_the_key_condition(table, key, operator, inside, forward):
    parameters = {"table": table, "key": key, "sort": when(operator, 0), "ScanIndexForward": forward}
    for start in (-1, 0, 1):
        assert outcome(query, **parameters, ExclusiveStartKey=key | {"sk": start}) == (
            "ok" if start in inside else INVALID
        )


def test_a_page_that_reaches_its_limit_names_its_last_key(table, key):
    """Also when nothing follows: the next page is then empty, and the last."""
    assert query(table, key, Limit=1)["LastEvaluatedKey"] == key
    assert "LastEvaluatedKey" not in query(table, key, Limit=2)
    last = query(table, key, Limit=1, ExclusiveStartKey=key)
    assert (last["Items"], last.get("LastEvaluatedKey")) == ([], None)
