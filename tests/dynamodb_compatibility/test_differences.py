"""The comparison of responses ignores only what DynamoDB leaves unspecified."""

from collections import Counter

import pytest

from tests.dynamodb_compatibility import corpus
from tests.dynamodb_compatibility.differences import PAGE, between, explanations, outdated, unexplained

ENTRIES = explanations("## Differences from moto\n| `Query *` | `Count` | `1` | `2` | A reason. |\n")


def compared(operation, ours, theirs):
    return between(corpus.Call(f"{operation} of items", "moto", "items", {}, all_pages=False), ours, theirs)


@pytest.mark.parametrize(
    ("operation", "ours", "theirs", "fields"),
    [
        ("Scan", {"Items": [1, 2]}, {"Items": [2, 1]}, []),
        ("Query", {"Items": [1, 2]}, {"Items": [2, 1]}, ["Items.0", "Items.1"]),
        ("Scan", {"Items": [1, 1]}, {"Items": [1]}, ["Items"]),
        ("GetItem", {"SS": ["a", "b"], "N": "1"}, {"SS": ["b", "a"], "N": "1.0"}, ["N"]),
        ("GetItem", {}, {"Item": {}}, ["Item"]),
        ("GetItem", {"error": "A", "message": "x"}, {"error": "A", "Message": "y"}, []),
        ("GetItem", {"error": "A"}, {"error": "B"}, ["error"]),
        ("PutItem", {"error": "A", "Item": {}}, {"error": "A"}, ["Item"]),
    ],
)
def test_only_open_orders_and_messages_are_ignored(operation, ours, theirs, fields):
    assert [one.field for one in compared(operation, ours, theirs)] == fields


@pytest.mark.parametrize(
    ("operation", "count", "new", "old"),
    [("Query", 1, 0, 0), ("Query", 2, 0, 1), ("Query", 3, 1, 1), ("Scan", 1, 1, 1)],
)
def test_an_explanation_covers_only_its_calls_and_values(operation, count, new, old):
    found = compared(operation, {"Count": count}, {"Count": 2})
    assert (len(unexplained(found, ENTRIES)), len(outdated(found, ENTRIES))) == (new, old)


@pytest.mark.slow
def test_the_page_counts_the_calls_and_each_has_its_own_name():
    calls = [call for path in corpus.FILES for call in corpus.read(path)]
    assert [name for name, times in Counter(call.name for call in calls).items() if times > 1] == []
    assert f"{len(calls)} calls" in PAGE.read_text(encoding="utf-8")
