"""Operations on a table's tags, policy, backups and streaming destinations (shell)."""

from typing import Any
from zlib import crc32

from cluster.model import tags
from cluster.model.call import Call
from cluster.model.errors import ApiError, Invalid
from cluster.model.shapes import checked_table_name, required, table_name
from cluster.model.table_settings import with_option

_TAGS_PER_PAGE = 10
_TOKEN_PREFIX = "after:"  # noqa: S105  # not a secret: a NextToken is this prefix and the previous page's last key


def _table_in_arn(call: Call, parameters: dict[str, Any]) -> str:
    arn = required(parameters, "ResourceArn")
    if not arn.startswith(call.arn("")):
        raise Invalid(f"Invalid TableArn: {arn[:1024]} does not have the form {call.arn('NAME')}")
    return checked_table_name(arn, "ResourceArn")


def _required_non_empty(parameters: dict[str, Any], field: str) -> Any:
    if not required(parameters, field):
        raise Invalid(f"At least one element of {field} must be provided")
    return parameters[field]


async def tag_resource(call: Call, parameters: dict[str, Any]) -> dict[str, Any]:
    """Add tags, or replace their values."""
    name, given = _table_in_arn(call, parameters), _required_non_empty(parameters, "Tags")
    await call.redefine(name, lambda table: with_option(table, tags=tags.added(table.options.tags, given)))
    return {}


async def untag_resource(call: Call, parameters: dict[str, Any]) -> dict[str, Any]:
    """Remove tags."""
    name, keys = _table_in_arn(call, parameters), _required_non_empty(parameters, "TagKeys")
    await call.redefine(name, lambda table: with_option(table, tags=tags.removed(table.options.tags, keys)))
    return {}


async def list_tags_of_resource(call: Call, parameters: dict[str, Any]) -> dict[str, Any]:
    """Return a page of tags in the order of their keys."""
    token = parameters.get("NextToken") or _TOKEN_PREFIX
    if not token.startswith(_TOKEN_PREFIX):
        raise Invalid("Invalid NextToken: copy it from the previous answer")
    table = await call.definition(_table_in_arn(call, parameters))
    remaining = [{"Key": key, "Value": value} for key, value in table.options.tags if _TOKEN_PREFIX + key > token]
    page = remaining[:_TAGS_PER_PAGE]
    return {"Tags": page} if page == remaining else {"Tags": page, "NextToken": _TOKEN_PREFIX + page[-1]["Key"]}


async def get_resource_policy(call: Call, parameters: dict[str, Any]) -> dict[str, Any]:
    """Return the policy that CreateTable was given. Nothing enforces it."""
    policy = (await call.definition(_table_in_arn(call, parameters))).options.policy
    if policy is None:
        raise ApiError("PolicyNotFoundException")
    return {"Policy": policy, "RevisionId": str(crc32(policy.encode()))}


async def describe_continuous_backups(call: Call, parameters: dict[str, Any]) -> dict[str, Any]:
    """Report backups as disabled: the store's archive is restored from the command line, not through the API."""
    name = table_name(parameters)
    # ``call.definition`` would raise ResourceNotFoundException, but this operation has its own error for that.
    if await call.store.definition(name, at=call.now()) is None:
        raise ApiError("TableNotFoundException", f"Table not found: {name}")
    call.table = name  # metrics count the request under this table
    recovery = {"PointInTimeRecoveryDescription": {"PointInTimeRecoveryStatus": "DISABLED"}}
    return {"ContinuousBackupsDescription": {"ContinuousBackupsStatus": "DISABLED", **recovery}}


async def describe_streaming_destination(call: Call, parameters: dict[str, Any]) -> dict[str, Any]:
    """Return no destinations, because the store does not stream to Kinesis."""
    return {"TableName": (await call.definition(table_name(parameters))).name, "KinesisDataStreamDestinations": []}
