"""boto3 against the replicated store: edge cases whose behaviour has been observed on AWS."""

import uuid

import boto3
import botocore.config
import pytest

from cluster.api.catalogue import OPERATIONS, TARGET_PREFIX, unknown_operation
from cluster.contract.admission import Cause, Throttled
from cluster.contract.store import ErrorKind, StoreError
from cluster.model.throttles import throttle_error
from tests.cluster.api.client_errors import message, refusal
from tests.cluster.api.front_world import create, serving
from tests.cluster.api.replicated_store import url  # noqa: F401 (a fixture)
from tests.cluster.indexes.definitions import PLAIN, defined, index, paged

pytestmark = pytest.mark.slow
ARN = "arn:aws:dynamodb:local:000000000001:table/notes"
LIST = {"L": [{"N": "1"}]}


def text(**attributes):
    return {name: {"S": value} for name, value in attributes.items()}


@pytest.fixture(scope="module")
def client(url):  # noqa: F811
    """It neither checks nor retries requests. `notes` has no sort key, and `parts` has indexes."""
    config = botocore.config.Config(parameter_validation=False, retries={"total_max_attempts": 1}, proxies={})
    client = boto3.Session("key", "secret", region_name="local").client("dynamodb", endpoint_url=url, config=config)
    create(client, "notes", sort=None)
    client.create_table(
        TableName="parts",
        **PLAIN | {"AttributeDefinitions": defined("pk sk game a b")},
        LocalSecondaryIndexes=[index("same", "pk", "sk", "KEYS_ONLY")],
        GlobalSecondaryIndexes=[index("multi", "game", "a b")],
    )
    return client


@pytest.fixture
def key():
    return text(pk=uuid.uuid4().hex)


@pytest.fixture
def world(tmp_path):
    """A front whose store is in memory, and can be made to fail."""
    with serving(tmp_path) as served:
        create(served.client(), "notes", sort=None)
        yield served


def read(client, key):
    return client.get_item(TableName="notes", Key=key, ConsistentRead=True).get("Item")


@pytest.mark.parametrize("name", ["notes", ARN])
def test_a_batch_names_its_tables_as_the_request_did(world, name):
    client, good, failing = world.client(), text(pk="good"), text(pk="failing")
    world.store.failing, world.store.failing_keys = StoreError(ErrorKind.UNAVAILABLE), {b"failing"}
    puts = [{"PutRequest": {"Item": item}} for item in (good, failing)]
    assert client.batch_write_item(RequestItems={name: puts})["UnprocessedItems"] == {name: puts[1:]}
    response = client.batch_get_item(RequestItems={name: {"Keys": [good, failing]}})
    assert response["Responses"] == {name: [good]}
    assert response["UnprocessedKeys"] == {name: {"Keys": [failing]}}


def test_an_idle_partition_absorbs_two_large_batches(client):
    create(client, "burst")
    puts = [{"PutRequest": {"Item": text(pk="a", sk=str(n), v="x" * 49_000)}} for n in range(30)]
    for batch in (puts[:25], puts[25:]):
        assert client.batch_write_item(RequestItems={"burst": batch})["UnprocessedItems"] == {}


@pytest.mark.parametrize("index_name", ["", "multi"])
def test_only_a_provisioned_limit_advises_more_provisioning(index_name):
    errors = {cause: throttle_error(Throttled("notes", "Write", cause, index=index_name), ARN) for cause in Cause}
    assert [cause for cause, error in errors.items() if "provisioning" in error.message] == [Cause.PROVISIONED]


def reasons(call, *actions):
    response = refusal(call, TransactItems=list(actions))
    assert response["Error"]["Code"] == "TransactionCanceledException"
    return response["CancellationReasons"]


@pytest.mark.parametrize(
    ("wrong", "words"),
    [
        ({"Put": {"TableName": "notes", "Item": {"pk": {"N": "7"}}}}, "Type mismatch for key pk"),
        ({"Put": {"TableName": "parts", "Item": text(pk="a", sk="b") | {"game": {"N": "7"}}}}, "Index Key game"),
        ({"Delete": {"TableName": "parts", "Key": text(pk="a")}}, "does not match the schema"),
    ],
)
def test_a_wrong_key_cancels_a_transaction_at_its_action(client, key, wrong, words):
    first, second = reasons(client.transact_write_items, {"Put": {"TableName": "notes", "Item": key}}, wrong)
    assert (first, second["Code"]) == ({"Code": "None"}, "ValidationError")
    assert words in second["Message"]
    assert reasons(client.transact_write_items, wrong) == [second]
    assert read(client, key) is None


def test_a_wrong_key_cancels_a_transactional_read(client, key):
    gets = [{"Get": {"TableName": "notes", "Key": given}} for given in ({}, key)]
    assert [reason["Code"] for reason in reasons(client.transact_get_items, *gets)] == ["ValidationError", "None"]


@pytest.mark.parametrize("item", [text(pk="", sk="b"), text(pk="a", sk="b", game="")])
def test_an_empty_key_makes_the_whole_transaction_invalid(client, item):
    put = {"Put": {"TableName": "parts", "Item": item}}
    assert "empty string" in message(client.transact_write_items, TransactItems=[put])


def test_a_local_index_may_have_the_key_of_its_table(client, key):
    keys = [key | text(sk=sort) for sort in "abc"]
    for each in keys:
        client.put_item(TableName="parts", Item=each | text(note="not projected"))
    query = {"KeyConditionExpression": "pk = :p", "ExpressionAttributeValues": {":p": key["pk"]}}
    assert paged(client.query, TableName="parts", IndexName="same", ConsistentRead=True, Limit=1, **query) == keys


@pytest.mark.parametrize("path", ["prefs.theme", "tags[0]"])
def test_removing_a_nested_path_fails_only_if_the_item_exists(client, key, path):
    update = {"TableName": "notes", "Key": key, "UpdateExpression": f"REMOVE {path}"}
    client.update_item(**update)
    assert read(client, key) is None
    client.put_item(TableName="notes", Item=key)
    assert "document path" in message(client.update_item, **update)


@pytest.mark.parametrize(
    ("expression", "words"),
    [
        ("SET _rev = :v", 'token: "_"'),
        ("SET a._rev = :v", 'token: "_"'),
        ("SET l = list_append(list_append(:v, :v), :v)", "function: list_append"),
        ("SET l = list_append(:v, list_append(:v, :v))", "function: list_append"),
    ],
)
def test_invalid_update_expressions_are_rejected(client, key, expression, words):
    update = {"UpdateExpression": expression, "ExpressionAttributeValues": {":v": LIST}}
    assert words in message(client.update_item, TableName="notes", Key=key, **update)


def test_underscores_and_some_nested_functions_are_allowed(client, key):
    client.update_item(
        TableName="notes",
        Key=key,
        UpdateExpression="SET #_rev = :_v, a_ = list_append(if_not_exists(a_, if_not_exists(b, :_v)), :_v)",
        ExpressionAttributeNames={"#_rev": "_rev"},
        ExpressionAttributeValues={":_v": LIST},
    )
    assert read(client, key) == key | {"_rev": LIST, "a_": {"L": LIST["L"] * 2}}


def test_a_query_without_a_sort_key_neither_takes_nor_gives_a_start_key(client, key):
    client.put_item(TableName="notes", Item=key)
    query = {"TableName": "notes", "KeyConditionExpression": "pk = :p", "ExpressionAttributeValues": {":p": key["pk"]}}
    assert "cannot be restarted" in message(client.query, **query, ExclusiveStartKey=key)
    assert paged(client.query, **query, Limit=1, ConsistentRead=True) == [key]


def test_a_scan_resumes_only_in_its_own_segment(world):
    """The store must accept every LastEvaluatedKey that it gives."""
    client = world.client()
    client.batch_write_item(RequestItems={"notes": [{"PutRequest": {"Item": text(pk=str(n))}} for n in range(20)]})
    segments = [{"TableName": "notes", "TotalSegments": 3, "Segment": number} for number in range(3)]
    paginate = client.get_paginator("scan").paginate
    items = [paginate(**segment, Limit=2).build_full_result()["Items"] for segment in segments]
    assert sorted(int(item["pk"]["S"]) for part in items for item in part) == list(range(20))
    for other in (0, 2):
        assert "correct Segment" in message(client.scan, **segments[1], ExclusiveStartKey=items[other][0])


def test_an_operation_that_the_store_lacks_is_named(client):
    error = refusal(client.execute_statement, Statement='SELECT * FROM "notes"')["Error"]
    assert error["Code"] == "UnknownOperationException"
    assert "does not support DynamoDB's ExecuteStatement" in error["Message"]
    assert "GetRecords" in unknown_operation("DynamoDBStreams_20120810.GetRecords").message
    assert not any(unknown_operation(TARGET_PREFIX + name).message for name in ("FlyToTheMoon", *OPERATIONS))


@pytest.mark.parametrize("condition", ["b = :v", "a > :v AND b = :v"])
def test_a_query_names_the_attribute_that_needs_an_equality(client, condition):
    query = {"KeyConditionExpression": f"game = :v AND {condition}", "ExpressionAttributeValues": {":v": {"S": "v"}}}
    assert "a needs an equality" in message(client.query, TableName="parts", IndexName="multi", **query)


def test_messages_name_what_the_request_had(client, key):
    assert "AttributesToGet" in message(client.scan, TableName="notes", Select="ALL_ATTRIBUTES", AttributesToGet=["a"])
    assert "Binary sets should not be empty" in message(
        client.put_item, TableName="notes", Item=key | {"s": {"BS": []}}
    )
    sort = {"AttributeName": "sk", "KeyType": "SORT"}
    three = PLAIN | {"KeySchema": [*PLAIN["KeySchema"], PLAIN["KeySchema"][1]]}
    assert '[{"AttributeName": "pk", "KeyType": "HASH"}, ' in message(client.create_table, TableName="new", **three)
    wrong = index("wrong", "pk") | {"KeySchema": [PLAIN["KeySchema"][0], sort]}
    refused = message(client.create_table, TableName="new", **PLAIN, GlobalSecondaryIndexes=[wrong])
    assert "'SORT'" in refused
    assert "[HASH, RANGE]" in refused
