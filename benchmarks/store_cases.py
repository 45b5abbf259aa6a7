"""What the store benchmark asks: its tables, items and requests."""

import asyncio
import json
from dataclasses import dataclass

from benchmarks.load import Crowd, Question
from benchmarks.stores import TABLE

KEYS = 300
INDEXED_TABLE, INDEX = "bench-indexed", "by-team"
TEAM_ITEMS = 5
TRANSACTIONS = 4096
"""Each has keys of its own. There are far more of them than connections, so they do not conflict."""


@dataclass(frozen=True, slots=True)
class Case:
    """One kind of request, and the stores that get it."""

    name: str
    title: str
    question: Question
    stores: tuple[str, ...] = ("store", "dynalite")


def item(number: int, size: int = 100) -> dict[str, object]:
    """An item of ``size`` bytes as DynamoDB counts them: names and values."""
    key = _key(number, size)
    used = sum(len(name) + len(value["S"]) for name, value in key.items())
    return {**key, "note": {"S": "x" * (size - used - len("note"))}}


def _key(number: int, size: int) -> dict[str, dict[str, str]]:
    return {"pk": {"S": f"customer-{size}-{number:05}"}, "sk": {"S": "current"}}


def _body(table: str = TABLE, **parameters: object) -> bytes:
    return json.dumps({"TableName": table, **parameters}).encode()


def puts(size: int) -> Question:
    """PutItem of every key in turn."""
    return Question("PutItem", tuple(_body(Item=item(number, size)) for number in range(KEYS)))


def _gets(size: int) -> Question:
    bodies = tuple(_body(Key=_key(number, size), ConsistentRead=True) for number in range(KEYS))
    return Question("GetItem", bodies, b'"Item"')


def _queries() -> Question:
    asked = {"IndexName": INDEX, "KeyConditionExpression": "team = :team"}
    teams = [{":team": {"S": f"team-{number}"}} for number in range(KEYS // TEAM_ITEMS)]
    bodies = tuple(_body(INDEXED_TABLE, **asked, ExpressionAttributeValues=team) for team in teams)
    return Question("Query", bodies, b'"Count":%d' % TEAM_ITEMS)


def _transactions() -> Question:
    actions = [{"Put": {"TableName": TABLE, "Item": item(KEYS + number)}} for number in range(2 * TRANSACTIONS)]
    pairs = zip(actions[::2], actions[1::2], strict=True)
    return Question("TransactWriteItems", tuple(json.dumps({"TransactItems": pair}).encode() for pair in pairs))


def plain_cases() -> list[Case]:
    """Requests for one item. Each write comes before the read that needs its items."""
    return [
        Case("put_100b", "PutItem, 100 bytes", puts(100)),
        Case("get_100b", "GetItem, strong, 100 bytes", _gets(100)),
        Case("put_1kb", "PutItem, 1 KB", puts(1024)),
        Case("get_1kb", "GetItem, strong, 1 KB", _gets(1024)),
    ]


def feature_cases() -> list[Case]:
    """Requests for several items; they need :func:`create_indexed_table`."""
    return [
        Case("index_query", f"Query on a global index, {TEAM_ITEMS} items", _queries()),
        Case("transaction", "TransactWriteItems, two puts (dynalite has no transactions)", _transactions(), ("store",)),
    ]


async def create_table(crowd: Crowd, table: str = TABLE, *index_keys: str, **parameters: object) -> None:
    """Create a table and wait until it is active."""
    definition = _body(
        table,
        AttributeDefinitions=[{"AttributeName": name, "AttributeType": "S"} for name in ("pk", "sk", *index_keys)],
        KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}, {"AttributeName": "sk", "KeyType": "RANGE"}],
        BillingMode="PAY_PER_REQUEST",
        **parameters,
    )
    await crowd.once("CreateTable", definition)
    while b'"CREATING"' in await crowd.once("DescribeTable", _body(table)):
        await asyncio.sleep(0.1)


async def create_indexed_table(crowd: Crowd) -> None:
    """Create and fill the table with a global index."""
    index = {
        "IndexName": INDEX,
        "KeySchema": [{"AttributeName": "team", "KeyType": "HASH"}],
        "Projection": {"ProjectionType": "ALL"},
    }
    await create_table(crowd, INDEXED_TABLE, "team", GlobalSecondaryIndexes=[index])
    items = [{**item(number), "team": {"S": f"team-{number // TEAM_ITEMS}"}} for number in range(KEYS)]
    await crowd.each(Question("PutItem", tuple(_body(INDEXED_TABLE, Item=one) for one in items)))
