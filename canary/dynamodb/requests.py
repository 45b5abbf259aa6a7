"""Build and sign the DynamoDB API requests that canaries send (pure).

:mod:`canary.dynamodb.responses` parses the responses.
"""

import hashlib
from collections.abc import Sequence
from functools import lru_cache
from typing import Any

import msgspec

from canary.dynamodb.items import ItemKey, ItemValue, as_item, item_text
from canary.dynamodb.signature import CONTENT_TYPE, Signer

_PREFIX = "DynamoDB_20120810."


class UnsignedRequest(msgspec.Struct, frozen=True, gc=False):
    """A DynamoDB request before signing. ``target`` is the value of ``X-Amz-Target``."""

    target: str
    body: bytes
    body_sha256: str


def put(table: str, key: ItemKey, value: ItemValue) -> UnsignedRequest:
    """Build a PutItem of this value."""
    return _from_body("PutItem", b'{"TableName":%b,"Item":%b}' % (_json_string(table), item_text(key, value)))


@lru_cache(maxsize=16)
def _json_string(text: str) -> bytes:
    return msgspec.json.encode(text)


@lru_cache(maxsize=4096)
def delete(table: str, key: ItemKey) -> UnsignedRequest:
    """Build an unconditional DeleteItem."""
    return _from_parameters("DeleteItem", {"TableName": table, "Key": _key(key)})


def get(table: str, key: ItemKey, *, strong: bool) -> UnsignedRequest:
    """Build a GetItem. Not cached: fetching one of ten thousand from cold memory takes as long as building it."""
    pk, sk = map(msgspec.json.encode, key)
    body = b'{"TableName":%b,"Key":{"pk":{"S":%b},"sk":{"S":%b}},"ConsistentRead":%b}'
    return _from_body("GetItem", body % (_json_string(table), pk, sk, b"true" if strong else b"false"))


@lru_cache(maxsize=4096)
def query(table: str, pk: str, prefix: str) -> UnsignedRequest:
    """Build a strongly consistent, ascending Query for the items under ``pk`` whose sort key starts with ``prefix``."""
    return _from_parameters(
        "Query",
        {
            "TableName": table,
            "KeyConditionExpression": "pk = :pk AND begins_with(sk, :sk)",
            "ExpressionAttributeValues": {":pk": {"S": pk}, ":sk": {"S": prefix}},
            "ConsistentRead": True,
        },
    )


def transact_write(table: str, items: Sequence[tuple[ItemKey, ItemValue]]) -> UnsignedRequest:
    """Build a TransactWriteItems that puts all of ``items`` or none."""
    puts = [{"Put": {"TableName": table, "Item": as_item(key, value)}} for key, value in items]
    return _from_parameters("TransactWriteItems", {"TransactItems": puts})


@lru_cache(maxsize=4096)
def transact_get(table: str, keys: tuple[ItemKey, ...]) -> UnsignedRequest:
    """Build a TransactGetItems of ``keys``."""
    gets = [{"Get": {"TableName": table, "Key": _key(key)}} for key in keys]
    return _from_parameters("TransactGetItems", {"TransactItems": gets})


@lru_cache(maxsize=4096)
def batch_get(table: str, keys: tuple[ItemKey, ...]) -> UnsignedRequest:
    """Build a strongly consistent BatchGetItem of ``keys``."""
    wanted = {"Keys": [_key(key) for key in keys], "ConsistentRead": True}
    return _from_parameters("BatchGetItem", {"RequestItems": {table: wanted}})


@lru_cache(maxsize=16)
def describe_table(table: str) -> UnsignedRequest:
    """Build a DescribeTable."""
    return _from_parameters("DescribeTable", {"TableName": table})


def create_table(table: str) -> UnsignedRequest:
    """Build a CreateTable with the canaries' key schema and on-demand billing."""
    return _from_parameters(
        "CreateTable",
        {
            "TableName": table,
            "AttributeDefinitions": [{"AttributeName": name, "AttributeType": "S"} for name in ("pk", "sk")],
            "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}, {"AttributeName": "sk", "KeyType": "RANGE"}],
            "BillingMode": "PAY_PER_REQUEST",
        },
    )


@lru_cache(maxsize=1)
def list_tables() -> UnsignedRequest:
    """Build a ListTables for one page of ten."""
    return _from_parameters("ListTables", {"Limit": 10})


def _key(key: ItemKey) -> dict[str, Any]:
    return {"pk": {"S": key[0]}, "sk": {"S": key[1]}}


def _from_parameters(operation: str, parameters: dict[str, Any]) -> UnsignedRequest:
    return _from_body(operation, msgspec.json.encode(parameters))


def _from_body(operation: str, body: bytes) -> UnsignedRequest:
    return UnsignedRequest(_PREFIX + operation, body, hashlib.sha256(body).hexdigest())


def request(
    unsigned: UnsignedRequest,
    host: str,
    signer: Signer,
    at: float,
    *,
    call_id: str,
    attempt: int = 1,
    attempts: int = 1,
) -> bytes:
    """Return the HTTP/1.1 request, signed at UTC time ``at``. ``host`` is the Host header's value.

    ``attempt`` and ``attempts`` fill the ``amz-sdk-request`` retry header, as in SDKs. ``call_id`` is the
    ``amz-sdk-invocation-id``. If no response provides a request id, a router that logs this one can still report
    whether the request arrived.
    """
    date, authorization = signer.sign(host=host, target=unsigned.target, body_sha256=unsigned.body_sha256, at=at)
    token = f"X-Amz-Security-Token: {signer.token}\r\n" if signer.token else ""
    head = (
        f"POST / HTTP/1.1\r\nHost: {host}\r\nUser-Agent: fivenines-canary\r\nAccept-Encoding: identity\r\nContent-Type: {CONTENT_TYPE}\r\n"
        f"X-Amz-Date: {date}\r\nX-Amz-Target: {unsigned.target}\r\nAuthorization: {authorization}\r\n{token}"
        f"amz-sdk-invocation-id: {call_id}\r\namz-sdk-request: attempt={attempt}; max={attempts}\r\nContent-Length: {len(unsigned.body)}\r\n\r\n"
    )
    return head.encode() + unsigned.body
