"""Tables as code, through boto3: settings, tags and time to live, as DynamoDB's API reference describes them."""

import pytest

from tests.cluster.api.client_errors import message, refusal
from tests.cluster.api.front_world import create, serving

NAME = {"TableName": "things"}
KEYS = {
    "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
    "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
}


@pytest.fixture(scope="module")
def unchecked(tmp_path_factory):
    with serving(tmp_path_factory.mktemp("front")) as world:
        yield world.client(parameter_validation=False)


@pytest.fixture
def client(unchecked):
    create(unchecked, "things", sort=None)
    yield unchecked
    unchecked.delete_table(**NAME)


@pytest.fixture
def resource(client):
    return {"ResourceArn": client.describe_table(**NAME)["Table"]["TableArn"]}


def units(reads, writes):
    return {"ProvisionedThroughput": {"ReadCapacityUnits": reads, "WriteCapacityUnits": writes}}


def tags(keys, value="v"):
    return [{"Key": key, "Value": value} for key in keys]


def test_capacity_changes_and_remembers_its_history(client):
    """A table goes to provisioned and back; a decrease is counted, and no change is refused."""
    client.update_table(**NAME, BillingMode="PROVISIONED", **units(5, 6))
    table = client.update_table(**NAME, **units(4, 6))["TableDescription"]
    shown = table["ProvisionedThroughput"]
    assert (shown["ReadCapacityUnits"], shown["WriteCapacityUnits"], shown["NumberOfDecreasesToday"]) == (4, 6, 1)
    assert shown["LastIncreaseDateTime"] <= shown["LastDecreaseDateTime"]
    assert table["BillingModeSummary"]["BillingMode"] == "PROVISIONED"
    assert "will not change" in message(client.update_table, **NAME, **units(4, 6))
    table = client.update_table(**NAME, BillingMode="PAY_PER_REQUEST")["TableDescription"]
    assert table["ProvisionedThroughput"]["ReadCapacityUnits"] == 0
    assert table["BillingModeSummary"]["LastUpdateToPayPerRequestDateTime"] > table["CreationDateTime"]


@pytest.mark.parametrize(
    ("change", "complaint"),
    [
        ({}, "At least one of"),
        (units(1, 1), "Neither ReadCapacityUnits"),
        (units(0, 0), "2 validation errors"),
        (units(2**63, 1), "less than or equal"),
        ({"BillingMode": "PROVISIONED"}, "must both be specified"),
        ({"TableClass": "COLD"}, "enum value set"),
        ({"SSESpecification": {"Enabled": False}}, "already encrypted"),
        ({"WarmThroughput": {"ReadUnitsPerSecond": 5}}, "Decreasing"),
        ({"OnDemandThroughput": {"MaxReadRequestUnits": 0}}, "greater than or equal to 1"),
        ({"StreamSpecification": {"StreamEnabled": True}}, "no streams"),
        ({"ReplicaUpdates": [{"Create": {"RegionName": "x"}}]}, "configure them in cluster.tables"),
    ],
)
def test_a_wrong_update_changes_nothing(client, change, complaint):
    """It is refused with its cause."""
    before = client.describe_table(**NAME)["Table"]
    assert complaint in message(client.update_table, **NAME, **change)
    assert client.describe_table(**NAME)["Table"] == before


def test_settings_given_to_create_table_are_described(client):
    """Settings, tags and the policy come back; an update leaves alone what it does not name."""
    client.create_table(
        TableName="full",
        **KEYS,
        BillingMode="PAY_PER_REQUEST",
        TableClass="STANDARD_INFREQUENT_ACCESS",
        SSESpecification={"Enabled": True, "KMSMasterKeyId": "k1"},
        Tags=tags("a"),
        ResourcePolicy="{}",
        OnDemandThroughput={"MaxReadRequestUnits": 7, "MaxWriteRequestUnits": 8},
        WarmThroughput={"ReadUnitsPerSecond": 13_000},
    )
    client.update_table(TableName="full", OnDemandThroughput={"MaxReadRequestUnits": -1})
    table = client.describe_table(TableName="full")["Table"]
    assert table["OnDemandThroughput"] == {"MaxReadRequestUnits": -1, "MaxWriteRequestUnits": 8}
    assert table["WarmThroughput"] == {"ReadUnitsPerSecond": 13_000, "WriteUnitsPerSecond": 4000, "Status": "ACTIVE"}
    assert table["TableClassSummary"] == {"TableClass": "STANDARD_INFREQUENT_ACCESS"}
    assert table["SSEDescription"]["KMSMasterKeyArn"].endswith(":key/k1")
    assert client.list_tags_of_resource(ResourceArn=table["TableArn"])["Tags"] == tags("a")
    assert client.get_resource_policy(ResourceArn=table["TableArn"])["Policy"] == "{}"


def test_what_a_table_lacks_is_reported_as_absent(client, resource):
    """It has no backups by API, no policy and no streaming destination."""
    backups = client.describe_continuous_backups(**NAME)["ContinuousBackupsDescription"]
    assert backups["PointInTimeRecoveryDescription"] == {"PointInTimeRecoveryStatus": "DISABLED"}
    assert refusal(client.describe_continuous_backups, TableName="none")["Error"]["Code"] == "TableNotFoundException"
    assert refusal(client.get_resource_policy, **resource)["Error"]["Code"] == "PolicyNotFoundException"
    assert client.describe_kinesis_streaming_destination(**NAME)["KinesisDataStreamDestinations"] == []


def test_tags_are_replaced_removed_and_paged(client, resource):
    """Fifty fit, and the pages hold each once."""
    keys = [f"größe {number:02}" for number in range(50)]
    client.tag_resource(**resource, Tags=tags(keys))
    assert "at most 50" in message(client.tag_resource, **resource, Tags=tags("x"))
    client.tag_resource(**resource, Tags=tags(keys[:1], ""))
    client.untag_resource(**resource, TagKeys=[keys[1], "absent"])
    pages = client.get_paginator("list_tags_of_resource").paginate(**resource)
    assert pages.build_full_result()["Tags"] == tags(keys[:1], "") + tags(keys[2:])


def test_wrong_tags_and_arns_are_refused(client, resource):
    """So is a request without tags."""
    for wrong in ([], tags([""]), tags(["k" * 129]), tags("k", "v" * 257), tags(["aws:k"]), tags("kk"), tags("!")):
        assert "Tag" in message(client.tag_resource, **resource, Tags=wrong)
    for arn in ("things", "arn:aws:dynamodb:elsewhere:1:table/things"):
        assert "Invalid TableArn" in message(client.list_tags_of_resource, ResourceArn=arn)


def test_time_to_live_is_enabled_and_disabled_once(client):
    """Repeating either, or naming another attribute, is refused."""

    def switch(*, on, attribute="until"):
        return client.update_time_to_live(**NAME, TimeToLiveSpecification={"Enabled": on, "AttributeName": attribute})

    assert "already disabled" in message(switch, on=False)
    switch(on=True)
    assert client.describe_time_to_live(**NAME)["TimeToLiveDescription"] == {
        "TimeToLiveStatus": "ENABLED",
        "AttributeName": "until",
    }
    assert "already enabled" in message(switch, on=True)
    assert "different AttributeName" in message(switch, on=False, attribute="other")
    switch(on=False)
    assert client.describe_time_to_live(**NAME)["TimeToLiveDescription"] == {"TimeToLiveStatus": "DISABLED"}


def test_one_answer_names_every_broken_constraint(client):
    """Nested fields are named by their place, and a batch must ask for something."""
    text = message(client.put_item, TableName="a!", ReturnValues="SOME")
    assert text.startswith("4 validation errors detected: ")
    assert [text.count(f"at '{place}'") for place in ("tableName", "item", "returnValues")] == [2, 1, 1]
    schema = [{"AttributeName": "pk", "KeyType": role} for role in ("HASH", "SORT", "RANGE")]
    text = message(client.create_table, **NAME | KEYS | {"KeySchema": schema})
    assert "'keySchema.2.member.keyType'" in text
    assert "length less than or equal to 2" in text
    assert "greater than or equal to 1" in message(client.batch_write_item, RequestItems={"things": []})


def test_paths_and_items_end_at_32_levels(client):
    """Neither a put nor an update reaches level 33."""
    key, value, path = {"pk": {"S": "deep"}}, {"S": "x"}, "a" + "[0]" * 31
    for _ in range(31):
        value = {"L": [value]}
    client.put_item(**NAME, Item=key | {"a": value})
    assert client.get_item(**NAME, Key=key, ProjectionExpression=path)["Item"] == {"a": value}
    assert "nesting levels: 33" in message(client.get_item, **NAME, Key=key, ProjectionExpression=path + ".b")
    assert "Nesting Levels" in message(client.put_item, **NAME, Item=key | {"a": {"L": [value]}})
    assert "Nesting Levels" in message(client.update_item, **NAME, Key=key, UpdateExpression="SET a[0] = a")


def test_warm_throughput_stays_at_its_peak(unchecked):
    """Neither lower throughput nor another billing mode lowers it, for a table or for its index."""

    def warm_after(**change):
        table = unchecked.update_table(TableName="warm", **change)["TableDescription"]
        return [each["WarmThroughput"]["ReadUnitsPerSecond"] for each in (table, *table["GlobalSecondaryIndexes"])]

    index = {"IndexName": "copy", "KeySchema": KEYS["KeySchema"], "Projection": {"ProjectionType": "ALL"}}
    unchecked.create_table(TableName="warm", **KEYS, **units(50, 50), GlobalSecondaryIndexes=[index | units(30, 30)])
    lower_index = {"GlobalSecondaryIndexUpdates": [{"Update": {"IndexName": "copy", **units(1, 1)}}]}
    assert warm_after(**lower_index) == [50, 30]
    assert warm_after(**units(1, 1)) == [50, 30]
    assert warm_after(BillingMode="PAY_PER_REQUEST") == [12_000, 12_000]
    assert warm_after(BillingMode="PROVISIONED", **units(1, 1), **lower_index) == [12_000, 12_000]
