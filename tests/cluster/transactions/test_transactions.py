"""Transactions through boto3 on a replicated store, as DynamoDB's API reference describes them."""

import uuid

import boto3
import botocore.config
import pytest
from botocore.exceptions import ClientError

from tests.cluster.api.front_world import create
from tests.cluster.api.replicated_store import url  # noqa: F401 (a fixture)

ONE = {"N": "1"}
EXISTS, ABSENT = "attribute_exists(pk)", "attribute_not_exists(pk)"


@pytest.fixture(scope="module")
def client(url):  # noqa: F811
    """Two tables. boto3 sends wrong requests unchecked."""
    config = botocore.config.Config(parameter_validation=False, proxies={})
    made = boto3.Session("key", "secret", region_name="local").client("dynamodb", endpoint_url=url, config=config)
    for name in ("left", "right"):
        create(made, name, sort=None)
    return made


def keys(count):
    return [{"pk": {"S": uuid.uuid4().hex}} for _ in range(count)]


def put(item, table="left", **more):
    return {"Put": {"TableName": table, "Item": item, **more}}


def on(kind, key, table="left", **more):
    return {kind: {"TableName": table, "Key": key, **more}}


def add(key, table="left", expression="ADD n :one"):
    return on("Update", key, table, UpdateExpression=expression, ExpressionAttributeValues={":one": ONE})


def get(client, key, table="left"):
    return client.get_item(TableName=table, Key=key, ConsistentRead=True).get("Item")


def refusal(call, code, items, **more):
    with pytest.raises(ClientError) as raised:
        call(TransactItems=items, **more)
    assert raised.value.response["Error"]["Code"] == code
    return raised.value.response


@pytest.mark.slow
def test_all_kinds_of_action_happen_together(client):
    """One transaction changes two tables; a read answers in order, with projections and gaps; no other table appears."""
    a, b, c, d = keys(4)
    client.put_item(TableName="left", Item=c)
    actions = [put(a), add(b, "right"), on("Delete", c), on("ConditionCheck", d, ConditionExpression=ABSENT)]
    client.transact_write_items(TransactItems=actions)
    gets = [on("Get", c), on("Get", b, "right", ProjectionExpression="n"), on("Get", d), on("Get", a)]
    assert client.transact_get_items(TransactItems=gets)["Responses"] == [{}, {"Item": {"n": ONE}}, {}, {"Item": a}]
    assert all(name.isalpha() for name in client.list_tables()["TableNames"])


@pytest.mark.slow
def test_a_cancellation_gives_each_action_its_reason(client):
    """Nothing changes, nothing stays locked, and only an action that asks for the old item gets it."""
    a, b, c, d = keys(4)
    client.transact_write_items(TransactItems=[put(b), put(c)])
    actions = [
        put(a, "right"),
        put(b, ConditionExpression=ABSENT, ReturnValuesOnConditionCheckFailure="ALL_OLD"),
        on("Delete", c, ConditionExpression=ABSENT),
        add(d, expression="SET n = n + :one"),
    ]
    answer = refusal(client.transact_write_items, "TransactionCanceledException", actions)
    failed = {"Code": "ConditionalCheckFailed", "Message": "The conditional request failed"}
    assert answer["CancellationReasons"][:3] == [{"Code": "None"}, failed | {"Item": b}, failed]
    assert answer["Message"].endswith("[None, ConditionalCheckFailed, ConditionalCheckFailed, ValidationError]")
    client.put_item(TableName="right", Item=a, ConditionExpression=ABSENT)


@pytest.mark.slow
def test_a_token_makes_a_request_happen_once(client):
    """A repeat succeeds and costs read units; the token with other items or another table is a mismatch."""
    a, b = keys(2)
    write, same = client.transact_write_items, {"ClientRequestToken": "once", "ReturnConsumedCapacity": "TOTAL"}
    for field in ("WriteCapacityUnits", "ReadCapacityUnits"):
        consumed = write(TransactItems=[add(a)], **same)["ConsumedCapacity"]
        assert consumed == [{"TableName": "left", "CapacityUnits": 2.0, field: 2.0}]
    for other in (add(b), add(a, "right")):
        refusal(write, "IdempotentParameterMismatchException", [other], **same)
    assert get(client, a)["n"] == ONE


@pytest.mark.slow
def test_a_cancelled_request_may_be_repeated_with_its_token(client):
    """It is evaluated again, and a condition check leaves its item as it is."""
    a, b = keys(2)
    actions = [on("ConditionCheck", a, ConditionExpression=EXISTS), add(b)]
    refusal(client.transact_write_items, "TransactionCanceledException", actions, ClientRequestToken="again")
    client.put_item(TableName="left", Item=a)
    client.transact_write_items(TransactItems=actions, ClientRequestToken="again")
    assert (get(client, a), get(client, b)["n"]) == (a, ONE)


@pytest.mark.slow
def test_a_hundred_actions_cost_double_units(client):
    """Each item is rounded up by itself, and each table has its own report."""
    large, *small = keys(100)
    puts = [put(large | {"v": {"S": "x" * 4500}}, "right"), *map(put, small)]
    written = client.transact_write_items(TransactItems=puts, ReturnConsumedCapacity="INDEXES")
    assert [report["Table"]["WriteCapacityUnits"] for report in written["ConsumedCapacity"]] == [10, 198]
    gets = [on("Get", large, "right"), *(on("Get", key) for key in small)]
    read = client.transact_get_items(TransactItems=gets, ReturnConsumedCapacity="TOTAL")
    assert [report["CapacityUnits"] for report in read["ConsumedCapacity"]] == [4, 198]
    assert [response["Item"] for response in read["Responses"][1:]] == small


@pytest.mark.slow
def test_four_megabytes_is_the_limit(client):
    """Ten items of 400,000 bytes fit in one partition's transaction, and eleven do not."""
    create(client, "large")
    puts = [put({"pk": {"S": "p"}, "sk": {"S": str(n)}, "v": {"B": b"x" * 400_000}}, "large") for n in range(11)]
    assert "4 MB" in refusal(client.transact_write_items, "ValidationException", puts)["Error"]["Message"]
    client.transact_write_items(TransactItems=puts[:10])
    assert get(client, {"pk": {"S": "p"}, "sk": {"S": "9"}}, "large") == puts[9]["Put"]["Item"]


KEY = {"pk": {"S": "never"}}


@pytest.mark.parametrize(
    ("items", "words"),
    [
        ([], "greater than or equal to 1"),
        ([put(key) for key in keys(101)], "less than or equal to 100"),
        ([put(KEY), add(KEY)], "multiple operations on one item"),
        ([{}], "only contain one"),
        ([put(KEY) | add(KEY)], "only contain one"),
        ([on("ConditionCheck", KEY)], "conditionCheck.conditionExpression"),
        ([on("Update", KEY)], "update.updateExpression"),
        ([add(KEY, expression="SET pk = :one")], "part of the key"),
        ([add(KEY, expression="REMOVE n")], "unused"),
        ([put(KEY, "(transactions)")], "pattern"),
        ([put(KEY, "arn:aws:dynamodb:elsewhere:1:table/left")], "ARN"),
    ],
)
def test_an_invalid_request_names_its_fault(client, items, words):
    """It is a ValidationException, not a cancellation."""
    assert words in refusal(client.transact_write_items, "ValidationException", items)["Error"]["Message"]


def test_tables_tokens_and_reads_are_checked_too(client):
    """A missing table, a token of 37 characters and two reads of one item are refused, and nothing is written."""
    refusal(client.transact_write_items, "ResourceNotFoundException", [put(KEY), put(KEY, "missing")])
    refusal(client.transact_write_items, "ValidationException", [put(KEY)], ClientRequestToken="t" * 37)
    refusal(client.transact_get_items, "ValidationException", [on("Get", KEY)] * 2)
    assert get(client, KEY) is None
