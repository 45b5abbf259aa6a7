"""The table of supported operations, with each one's handler, request fields and size limit (shell)."""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Any

from cluster.api.operations import batches, items, ranges, resources, tables, time_to_live, transactions
from cluster.model import table_settings
from cluster.model.call import Call
from cluster.model.errors import ApiError
from cluster.model.shapes import EXPRESSION_FIELDS, Shape

TARGET_PREFIX = "DynamoDB_20120810."
MAX_BODY_BYTES = 16 * 1024 * 1024
SMALL_BODY_BYTES = 4 * 1024 * 1024
"""Enough for a 400 KB item with every character escaped in JSON. Only batches and transactions may be larger."""

type Run = Callable[[Call, dict[str, Any]], Awaitable[dict[str, Any]]]


@dataclass(frozen=True, slots=True)
class Operation:
    """One operation of DynamoDB's API."""

    run: Run
    shape: Shape
    """The request's fields, and the JSON type of each."""
    kind: str
    """The class of operations under which metrics count it, such as "query" or "control"."""
    side: str
    """Either "read" or "write". Injected faults select requests by it, and throttling errors name it."""
    get: bool = False
    """True for GetItem and BatchGetItem, whose class depends on the request's ConsistentRead."""
    max_body_bytes: int = SMALL_BODY_BYTES

    def kind_of(self, parameters: dict[str, Any]) -> str:
        """Return the class under which metrics count this request."""
        if not self.get:
            return self.kind
        return "strong_read" if _is_strong(parameters) else "eventual_read"


def _is_strong(parameters: dict[str, Any]) -> bool:
    """Return True if the request asks for consistent reads. A batch must ask for them on every table."""
    by_table = parameters.get("RequestItems")
    if type(by_table) is dict:
        return bool(by_table) and all(
            type(request) is dict and request.get("ConsistentRead") is True for request in by_table.values()
        )
    return parameters.get("ConsistentRead") is True


_WRITE: Shape = EXPRESSION_FIELDS | {
    "ConditionExpression": str,
    "Expected": dict,
    "ConditionalOperator": str,
    "ReturnValues": str,
    "ReturnValuesOnConditionCheckFailure": str,
    "ReturnItemCollectionMetrics": str,
}
_PAGE: Shape = EXPRESSION_FIELDS | {
    "FilterExpression": str,
    "ProjectionExpression": str,
    "AttributesToGet": list,
    "ConditionalOperator": str,
    "IndexName": str,
    "Select": str,
    "Limit": int,
    "ConsistentRead": bool,
    "ExclusiveStartKey": dict,
}
_TABLE: Shape = {"TableName": str}
_RESOURCE: Shape = {"ResourceArn": str}
_SETTINGS: Shape = _TABLE | table_settings.SHAPE
_UPDATE_TABLE: Shape = _SETTINGS | {"AttributeDefinitions": list, "GlobalSecondaryIndexUpdates": list}
_CREATE: Shape = _SETTINGS | {
    "AttributeDefinitions": list,
    "KeySchema": list,
    "GlobalSecondaryIndexes": list,
    "LocalSecondaryIndexes": list,
    "Tags": list,
    "ResourcePolicy": str,
}
_BATCH: Shape = {"RequestItems": dict, "ReturnConsumedCapacity": str, "ReturnItemCollectionMetrics": str}
_TRANSACT: Shape = {"TransactItems": list, "ReturnConsumedCapacity": str}
_TRANSACT_WRITE: Shape = _TRANSACT | {"ClientRequestToken": str, "ReturnItemCollectionMetrics": str}
_GET: Shape = EXPRESSION_FIELDS | {
    "Key": dict,
    "ConsistentRead": bool,
    "ProjectionExpression": str,
    "AttributesToGet": list,
}
_UPDATE: Shape = _WRITE | {"Key": dict, "UpdateExpression": str, "AttributeUpdates": dict}
_QUERY: Shape = _PAGE | {
    "KeyConditionExpression": str,
    "KeyConditions": dict,
    "QueryFilter": dict,
    "ScanIndexForward": bool,
}
_SCAN: Shape = _PAGE | {"ScanFilter": dict, "Segment": int, "TotalSegments": int}

OPERATIONS: dict[str, Operation] = {
    "GetItem": Operation(items.get_item, _GET, "eventual_read", "read", get=True),
    "PutItem": Operation(items.put_item, _WRITE | {"Item": dict}, "write", "write"),
    "UpdateItem": Operation(items.update_item, _UPDATE, "write", "write"),
    "DeleteItem": Operation(items.delete_item, _WRITE | {"Key": dict}, "write", "write"),
    "Query": Operation(ranges.query, _QUERY, "query", "read"),
    "Scan": Operation(ranges.scan, _SCAN, "query", "read"),
    "BatchGetItem": Operation(
        batches.batch_get_item, _BATCH, "eventual_read", "read", get=True, max_body_bytes=MAX_BODY_BYTES
    ),
    "BatchWriteItem": Operation(batches.batch_write_item, _BATCH, "write", "write", max_body_bytes=MAX_BODY_BYTES),
    "TransactGetItems": Operation(transactions.transact_get_items, _TRANSACT, "transaction", "read"),
    "TransactWriteItems": Operation(
        transactions.transact_write_items, _TRANSACT_WRITE, "transaction", "write", max_body_bytes=MAX_BODY_BYTES
    ),
    "CreateTable": Operation(tables.create_table, _CREATE, "control", "write"),
    "DescribeTable": Operation(tables.describe_table, _TABLE, "control", "read"),
    "UpdateTable": Operation(tables.update_table, _UPDATE_TABLE, "control", "write"),
    "ListTables": Operation(tables.list_tables, {"ExclusiveStartTableName": str, "Limit": int}, "control", "read"),
    "DeleteTable": Operation(tables.delete_table, _TABLE, "control", "write"),
    "UpdateTimeToLive": Operation(time_to_live.update, _TABLE | {"TimeToLiveSpecification": dict}, "control", "write"),
    "DescribeTimeToLive": Operation(time_to_live.describe, _TABLE, "control", "read"),
    "TagResource": Operation(resources.tag_resource, _RESOURCE | {"Tags": list}, "control", "write"),
    "UntagResource": Operation(resources.untag_resource, _RESOURCE | {"TagKeys": list}, "control", "write"),
    "ListTagsOfResource": Operation(resources.list_tags_of_resource, _RESOURCE | {"NextToken": str}, "control", "read"),
    "GetResourcePolicy": Operation(resources.get_resource_policy, _RESOURCE, "control", "read"),
    "DescribeContinuousBackups": Operation(resources.describe_continuous_backups, _TABLE, "control", "read"),
    "DescribeKinesisStreamingDestination": Operation(
        resources.describe_streaming_destination, _TABLE, "control", "read"
    ),
    "DescribeEndpoints": Operation(tables.describe_endpoints, {}, "control", "read"),
    "DescribeLimits": Operation(tables.describe_limits, {}, "control", "read"),
}

_UNSUPPORTED = """
BatchExecuteStatement CancelBulkOperation CreateBackup CreateGlobalTable DeleteBackup DeleteResourcePolicy DescribeBackup
DescribeBulkOperation DescribeContributorInsights DescribeExport DescribeGlobalTable DescribeGlobalTableSettings
DescribeImport DescribeTableReplicaAutoScaling DisableKinesisStreamingDestination EnableKinesisStreamingDestination
ExecuteStatement ExecuteTransaction ExportTableToPointInTime ImportTable ListBackups ListBulkOperations
ListContributorInsights ListExports ListGlobalTables ListImports PutResourcePolicy RestoreTableFromBackup
RestoreTableToPointInTime SearchVectors StartBulkPutItems UpdateContinuousBackups UpdateContributorInsights
UpdateGlobalTable UpdateGlobalTableSettings UpdateKinesisStreamingDestination UpdateTableReplicaAutoScaling
"""
_UNSUPPORTED_TARGETS = frozenset(
    [TARGET_PREFIX + name for name in _UNSUPPORTED.split()]
    + [
        f"DynamoDBStreams_20120810.{name}"
        for name in ("DescribeStream", "GetRecords", "GetShardIterator", "ListStreams")
    ]
)
"""DynamoDB's other operations. Source: botocore's service-2.json of dynamodb and dynamodbstreams."""


def unknown_operation(target: str) -> ApiError:
    """Return the error for an unsupported ``X-Amz-Target``. It has a message only if DynamoDB has the operation."""
    message = f"This store does not support DynamoDB's {target.partition('.')[2]} operation."
    return ApiError("UnknownOperationException", message if target in _UNSUPPORTED_TARGETS else "")


def operation_name(target: str) -> str:
    """Return the operation in an ``X-Amz-Target`` header, or ""."""
    return target[len(TARGET_PREFIX) :] if target.startswith(TARGET_PREFIX) else ""
