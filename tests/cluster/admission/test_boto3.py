"""Throttles as boto3 sees them, on three real zones."""

import asyncio
import time
import urllib.request
from types import SimpleNamespace

import boto3
import botocore.config
import pytest
from botocore.exceptions import ClientError

from canary.dynamodb.signature import Signer
from cluster.contract.store import Index, KeyAttribute, Table
from fivenines.practice.commands.restore_writer import write_table
from tests.cluster.api.replicated_store import url  # noqa: F401 (a fixture)

pytestmark = pytest.mark.slow
KEY = {"pk": {"S": "a"}}
LARGE = KEY | {"g": {"S": "a"}, "v": {"S": "x" * 390_000}}


@pytest.fixture(scope="module")
def client(url):  # noqa: F811
    """It does not retry."""
    config = botocore.config.Config(retries={"total_max_attempts": 1}, proxies={})
    return boto3.Session("key", "secret", region_name="local").client("dynamodb", endpoint_url=url, config=config)


def units(count):
    return {"ProvisionedThroughput": {"ReadCapacityUnits": count, "WriteCapacityUnits": count}}


def keyed(name):
    return {"KeySchema": [{"AttributeName": name, "KeyType": "HASH"}]}


def create(client, name, *keys, **settings):
    types = [{"AttributeName": key, "AttributeType": "S"} for key in ("pk", *keys)]
    table = client.create_table(TableName=name, AttributeDefinitions=types, **keyed("pk"), **settings)
    client.put_item(TableName=name, Item=LARGE)
    return table["TableDescription"]["TableArn"]


def throttle(call, **parameters):
    """The exception, reason and resource."""
    with pytest.raises(ClientError) as raised:
        call(**parameters)
    answer = raised.value.response
    (reason,) = answer.get("ThrottlingReasons") or answer["throttlingReasons"]
    return answer["Error"]["Code"], reason["reason"], reason["resource"]


def test_every_write_is_throttled_until_the_table_gets_more(client):
    """A batch goes on with other tables, a transaction writes nothing, and the metric counts each request."""
    arn = create(client, "small", **units(1))
    create(client, "roomy", **units(100))
    expected = ("ProvisionedThroughputExceededException", "TableWriteProvisionedThroughputExceeded", arn)
    puts = [{"PutRequest": {"Item": KEY}}]
    deletes = [{"Delete": {"TableName": name, "Key": KEY}} for name in ("roomy", "small")]
    assert throttle(client.put_item, TableName="small", Item=KEY) == expected
    assert throttle(client.delete_item, TableName="small", Key=KEY) == expected
    assert throttle(client.batch_write_item, RequestItems={"small": puts}) == expected
    assert client.batch_write_item(RequestItems={"small": puts, "roomy": puts})["UnprocessedItems"] == {"small": puts}
    assert throttle(client.transact_write_items, TransactItems=deletes) == expected
    assert client.get_item(TableName="roomy", Key=KEY, ConsistentRead=True)["Item"] == KEY
    with urllib.request.urlopen(f"{client.meta.endpoint_url}/metrics") as page:
        assert f'store_throttles_total{{reason="{expected[1]}",table="small"}} 5.0' in page.read().decode()
    client.update_table(TableName="small", **units(10))
    client.put_item(TableName="small", Item=KEY)


def test_every_read_is_throttled_until_the_maximum_is_removed(client):
    """An on-demand maximum has an exception of its own."""
    arn = create(client, "capped", BillingMode="PAY_PER_REQUEST", OnDemandThroughput={"MaxReadRequestUnits": 1})
    expected, get = (
        ("ThrottlingException", "TableReadMaxOnDemandThroughputExceeded", arn),
        {"TableName": "capped", "Key": KEY},
    )
    client.get_item(**get, ConsistentRead=True)
    assert throttle(client.get_item, **get) == expected
    assert throttle(client.scan, TableName="capped") == expected
    assert (
        throttle(
            client.query,
            TableName="capped",
            KeyConditionExpression="pk = :a",
            ExpressionAttributeValues={":a": KEY["pk"]},
        )
        == expected
    )
    assert throttle(client.batch_get_item, RequestItems={"capped": {"Keys": [KEY]}}) == expected
    assert throttle(client.transact_get_items, TransactItems=[{"Get": get}]) == expected
    client.update_table(TableName="capped", OnDemandThroughput={"MaxReadRequestUnits": -1})
    client.get_item(**get)


def test_a_global_index_has_limits_of_its_own(client):
    """It throttles its reads and its table's writes, but not its table's reads."""
    most = {"MaxReadRequestUnits": 1, "MaxWriteRequestUnits": 1}
    index = {"IndexName": "byG", **keyed("g"), "Projection": {"ProjectionType": "ALL"}, "OnDemandThroughput": most}
    arn = create(client, "indexed", "g", BillingMode="PAY_PER_REQUEST", GlobalSecondaryIndexes=[index]) + "/index/byG"
    assert throttle(client.put_item, TableName="indexed", Item=KEY)[1:] == (
        "IndexWriteMaxOnDemandThroughputExceeded",
        arn,
    )
    while not client.scan(TableName="indexed", IndexName="byG")["Count"]:
        time.sleep(0.5)
    assert throttle(client.scan, TableName="indexed", IndexName="byG")[1:] == (
        "IndexReadMaxOnDemandThroughputExceeded",
        arn,
    )
    assert client.scan(TableName="indexed", ConsistentRead=True)["Count"] == 1


def test_a_restore_is_not_held_to_the_restored_limits(client):
    """Twice the burst is written at once, and the table and its index end with their own units."""
    one = {"read_units": 1, "write_units": 1}
    index = Index(name="byG", id="g", hash_keys=(KeyAttribute("g", "S"),), **one)
    table = Table(
        name="t",
        id="t",
        hash_key=KeyAttribute("pk", "S"),
        range_key=None,
        partitions=(),
        created_at=0.0,
        billing_mode="PROVISIONED",
        indexes=(index,),
        **one,
    )
    items = [{"pk": {"S": str(number)}, "g": {"S": "a"}} for number in range(600)]
    restored, signer = SimpleNamespace(table=table, items=lambda: items), Signer("key", "secret", "local")
    assert (
        asyncio.run(write_table(restored, "back", endpoint=client.meta.endpoint_url, signer=signer, progress=id)) == 600
    )
    found = client.describe_table(TableName="back")["Table"]
    assert [
        each["ProvisionedThroughput"]["WriteCapacityUnits"] for each in (found, *found["GlobalSecondaryIndexes"])
    ] == [1, 1]
