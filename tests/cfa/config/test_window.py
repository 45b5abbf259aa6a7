"""The setting ``window``, and the time that it stands for."""

import json
from datetime import datetime
from zoneinfo import ZoneInfo

import pytest

from cfa.config.window import parse_window
from fivenines.config import parse
from fivenines_core.model.budget_window import window_span


@pytest.mark.parametrize(
    ("typed", "window"),
    [
        ("28d", "28d"),
        ("4 weeks", "28d"),
        ("168h", "7d"),
        ("90 days", "90d"),
        (" Month", "month"),
        ("quarterly", "quarter"),
    ],
)
def test_a_window_has_one_spelling(typed, window):
    assert parse_window(typed) == window


@pytest.mark.parametrize("typed", ["6d", "91d", "7.5d", "year", 30, "", True])
def test_any_other_is_refused_with_the_choices(typed):
    with pytest.raises(ValueError, match="7 to 90 whole days, such as 28d, or month or quarter"):
        parse_window(typed)


def test_a_service_has_its_own_window_or_the_default():
    services = {"a": "http://a.example", "b": {"url": "http://b.example", "window": "month"}}
    inventory = parse(json.dumps({"defaults": {"window": "1w"}, "services": services}), "file").cfa.inventory
    assert [inventory.window_of(name) for name in ("a", "b", "unknown")] == ["7d", "month", "30d"]


@pytest.mark.parametrize(
    ("window", "first", "after"), [("month", (2026, 12), (2027, 1)), ("quarter", (2026, 10), (2027, 1))]
)
def test_the_calendar_follows_the_time_zone(window, first, after):
    zone = ZoneInfo("America/New_York")
    start, end = (datetime(*month, 1, tzinfo=zone).timestamp() for month in (first, after))
    assert window_span(window, end - 1, zone.key) == (start, end)
    assert window_span(window, end, zone.key)[0] == end
