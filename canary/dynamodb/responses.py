"""Parse and validate DynamoDB's responses to canary requests (pure).

A response that cannot be right raises :class:`~canary.dynamodb.items.BadItem`.

An ``ItemKey`` is the pair of an item's partition key (``pk``) and its sort key (``sk``).
"""

from collections.abc import Sequence
from itertools import pairwise
from typing import Any

import msgspec

from canary.dynamodb.items import BadItem, ItemKey, ItemValue, from_item

_decoder = msgspec.json.Decoder()
IN_SERVICE_STATUSES = frozenset({"ACTIVE", "UPDATING", "ARCHIVED"})


def parse_object(body: bytes) -> dict[str, Any]:
    """Return the response's JSON object. For writes, any object is a valid response."""
    try:
        response = _decoder.decode(body)
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
        raise BadItem(f"not JSON: {error}", "malformed_answer") from error
    if not isinstance(response, dict):
        raise BadItem("not a JSON object", "malformed_answer")
    return response


def parse_get_item(body: bytes, key: ItemKey) -> ItemValue | None:
    """Return the item in a GetItem response, or None if there is none."""
    return _parse_optional_item(parse_object(body).get("Item"), key)


def _parse_optional_item(item: object, key: ItemKey) -> ItemValue | None:
    if item is None:
        return None
    actual_key, stored = from_item(item)
    if actual_key != key:
        raise BadItem(f"asked for {key[0]} {key[1]}, got {actual_key[0]} {actual_key[1]}")
    return stored


def parse_query(body: bytes, pk: str, prefix: str) -> tuple[dict[str, ItemValue], str | None]:
    """Return a Query's items by sort key, and the last sort key that the page covers (None if it is the last page).

    Items that are out of order, duplicated or outside the query are errors.
    """
    response = parse_object(body)
    items = response.get("Items")
    if not isinstance(items, list):
        raise BadItem("a Query without Items", "malformed_answer")
    decoded = [from_item(item) for item in items]
    keys = [key for key, _ in decoded]
    for key in keys:
        if key[0] != pk or not key[1].startswith(prefix):
            raise BadItem(f"asked for {pk} {prefix}, got {key[0]} {key[1]}")
    for before, after in pairwise(keys):
        if before == after:
            raise BadItem(f"{after[1]} twice in one answer", "duplicate")
        # DynamoDB orders sort keys by their UTF-8 bytes.
        if before[1].encode() > after[1].encode():
            raise BadItem(f"{after[1]} after {before[1]}", "wrong_order")
    return {key[1]: stored for key, stored in decoded}, _last_evaluated_key(response)


def _last_evaluated_key(response: dict[str, Any]) -> str | None:
    last = response.get("LastEvaluatedKey")
    if not last:
        return None
    try:
        return str(last["sk"]["S"])
    except (KeyError, TypeError) as error:
        raise BadItem("a LastEvaluatedKey without sk", "malformed_answer") from error


def parse_batch_get(body: bytes, table: str, keys: Sequence[ItemKey]) -> dict[ItemKey, ItemValue | None]:
    """Return a BatchGetItem's items by key, with None for missing ones. Unprocessed keys are an error of their own."""
    response = parse_object(body)
    unprocessed = response.get("UnprocessedKeys")
    if unprocessed:
        raise BadItem(
            f"unprocessed: {len(_table_entries(unprocessed, table, 'Keys'))} of {len(keys)}", "unprocessed_keys"
        )
    items: dict[ItemKey, ItemValue | None] = dict.fromkeys(keys)
    for item in _table_entries(response.get("Responses"), table):
        key, stored = from_item(item)
        if key not in items:
            raise BadItem(f"not asked for {key[0]} {key[1]}")
        if items[key] is not None:
            raise BadItem(f"{key[0]} {key[1]} twice in one answer", "duplicate")
        items[key] = stored
    return items


def _table_entries(holder: object, table: str, field: str | None = None) -> list[Any]:
    try:
        entries = holder[table] if field is None else holder[table][field]  # type: ignore[index]  # checked by the except
    except KeyError, TypeError, IndexError:
        entries = None
    if not isinstance(entries, list):
        raise BadItem(f"an answer without table {table}", "malformed_answer")
    return entries


def parse_transact_get(body: bytes, keys: Sequence[ItemKey]) -> tuple[ItemValue | None, ...]:
    """Return a TransactGetItems' items in the order of ``keys``. All must have the same version, or all be missing."""
    responses = parse_object(body).get("Responses")
    if not isinstance(responses, list) or len(responses) != len(keys):
        raise BadItem("a TransactGetItems without as many Responses as keys", "malformed_answer")
    items = tuple(
        _parse_optional_item(response.get("Item") if isinstance(response, dict) else None, key)
        for response, key in zip(responses, keys, strict=True)
    )
    versions = [stored.version if stored else None for stored in items]
    if len(set(versions)) > 1:
        raise BadItem(f"versions {versions} of one transaction", "torn_transaction")
    return items


def check_describe_table(body: bytes, table: str) -> None:
    """Check that a DescribeTable response describes ``table``, and that it is in service."""
    description = parse_object(body).get("Table")
    if not isinstance(description, dict) or description.get("TableName") != table:
        raise BadItem(f"not the description of {table}")
    if description.get("TableStatus") not in IN_SERVICE_STATUSES:
        raise BadItem(f"status {description.get('TableStatus')}", "table_not_active")


def check_list_tables(body: bytes) -> None:
    """Check that a ListTables response holds a list of names."""
    names = parse_object(body).get("TableNames")
    if not isinstance(names, list) or not all(isinstance(name, str) for name in names):
        raise BadItem("a ListTables without TableNames", "malformed_answer")
