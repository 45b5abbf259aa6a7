"""Building DynamoDB requests and parsing their responses."""

import json
from typing import Any

import pytest

from canary.dynamodb import requests, responses
from canary.dynamodb.items import BadItem, ItemValue, as_item

KEY, OTHER = ("pk", "sk/main"), ("pk", "sk/other")
WHAT = ItemValue(7, "b", 5, 1000)


def item(**changes: object) -> dict[str, Any]:
    return as_item(KEY, WHAT) | changes


def body(answer: object) -> bytes:
    return json.dumps(answer).encode()


def test_a_written_item_is_read_back() -> None:
    """Version, boot, floor and clock come back; no item is None."""
    assert responses.parse_get_item(body({"Item": item()}), KEY) == ItemValue(7, "b", 5, 1000)
    assert responses.parse_get_item(b"{}", KEY) is None


@pytest.mark.parametrize(
    "answer",
    [
        body({"Item": item(payload={"S": "other"})}),
        body({"Item": item(version={"N": "8"})}),
        body({"Item": item(floor={"N": "8"})}),
        body({"Item": item(checksum={"N": "x"})}),
        body({"Item": item(sk={"S": "other"})}),
        body({"Item": as_item(OTHER, WHAT)}),
        body({"Item": item(boot="b")}),
        b'{"Item": 3}',
        b"[]",
        b"\xff",
        b"",
    ],
)
def test_an_altered_item_is_rejected(answer: bytes) -> None:
    """A changed value, a missing attribute, another's item and no JSON are all bad items."""
    with pytest.raises(BadItem):
        responses.parse_get_item(answer, KEY)


def test_reads_differ_only_in_consistency() -> None:
    """A strong read asks for ConsistentRead."""
    strong, eventual = (json.loads(requests.get("t", ("p", "s"), strong=strong).body) for strong in (True, False))
    assert strong.pop("ConsistentRead") is True
    assert eventual.pop("ConsistentRead") is False
    assert strong == eventual


def reason(check: object, *arguments: object) -> str:
    with pytest.raises(BadItem) as caught:
        check(*arguments)  # type: ignore[operator]
    return caught.value.reason


def test_a_query_result_must_be_ordered_unique_and_of_its_key() -> None:
    """Ascending sort keys of the asked prefix; a page that ends early says how far it goes."""
    main, other = as_item(KEY, WHAT), as_item(OTHER, WHAT)
    found, covered = responses.parse_query(body({"Items": [main, other]}), "pk", "sk/")
    assert (list(found), covered) == ([KEY[1], OTHER[1]], None)
    page = {"Items": [main], "LastEvaluatedKey": {"pk": {"S": "pk"}, "sk": {"S": KEY[1]}}}
    assert responses.parse_query(body(page), "pk", "sk/")[1] == KEY[1]
    assert reason(responses.parse_query, body({"Items": [other, main]}), "pk", "sk/") == "wrong_order"
    assert reason(responses.parse_query, body({"Items": [main, main]}), "pk", "sk/") == "duplicate"
    assert reason(responses.parse_query, body({"Items": [main]}), "pk", "another/") == "wrong_value"
    assert reason(responses.parse_query, body({"Count": 0}), "pk", "sk/") == "malformed_answer"


def test_a_batch_holds_each_key_once_or_says_that_it_is_unprocessed() -> None:
    """Missing items are None. Unprocessed, duplicate and unrequested keys each have a reason."""
    main = as_item(KEY, WHAT)
    whole = {"Responses": {"t": [main]}, "UnprocessedKeys": {}}
    assert responses.parse_batch_get(body(whole), "t", (KEY, OTHER)) == {KEY: ItemValue(7, "b", 5, 1000), OTHER: None}
    undone = {"Responses": {"t": []}, "UnprocessedKeys": {"t": {"Keys": [{}]}}}
    assert reason(responses.parse_batch_get, body(undone), "t", (KEY,)) == "unprocessed_keys"
    assert reason(responses.parse_batch_get, body({"Responses": {"t": [main, main]}}), "t", (KEY,)) == "duplicate"
    assert reason(responses.parse_batch_get, body({"Responses": {"t": [main]}}), "t", (OTHER,)) == "wrong_value"
    assert reason(responses.parse_batch_get, body({}), "t", (KEY,)) == "malformed_answer"


def test_a_transaction_is_all_or_nothing() -> None:
    """Both items of one version, or neither; anything between is torn."""
    both = [{"Item": as_item(KEY, WHAT)}, {"Item": as_item(OTHER, WHAT)}]
    assert len(responses.parse_transact_get(body({"Responses": both}), (KEY, OTHER))) == 2
    assert responses.parse_transact_get(body({"Responses": [{}, {}]}), (KEY, OTHER)) == (None, None)
    assert reason(responses.parse_transact_get, body({"Responses": [both[0], {}]}), (KEY, OTHER)) == "torn_transaction"
    newer = {"Item": as_item(OTHER, ItemValue(8, "b"))}
    assert (
        reason(responses.parse_transact_get, body({"Responses": [both[0], newer]}), (KEY, OTHER)) == "torn_transaction"
    )
    assert reason(responses.parse_transact_get, body({"Responses": both[:1]}), (KEY, OTHER)) == "malformed_answer"


def test_the_control_plane_names_the_table_and_that_it_is_in_service() -> None:
    """Another table, one that is being deleted, and no list are refused."""
    responses.check_describe_table(body({"Table": {"TableName": "t", "TableStatus": "ACTIVE"}}), "t")
    assert (
        reason(responses.check_describe_table, body({"Table": {"TableName": "u", "TableStatus": "ACTIVE"}}), "t")
        == "wrong_value"
    )
    deleting = {"Table": {"TableName": "t", "TableStatus": "DELETING"}}
    assert reason(responses.check_describe_table, body(deleting), "t") == "table_not_active"
    responses.check_list_tables(body({"TableNames": []}))
    assert reason(responses.check_list_tables, b"{}") == "malformed_answer"
