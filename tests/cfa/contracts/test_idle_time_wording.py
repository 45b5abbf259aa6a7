"""A contract's method says whether idle time is always up."""

from cfa.contracts.method import interval_rule
from fivenines_core.model.contracts import Counting


def test_idle_time_is_always_up_only_if_checks_do_not_count() -> None:
    counting = Counting(interval="1m")
    assert next(interval_rule(counting, ["servers"])).endswith("without requests is up.")
    assert next(interval_rule(counting, ["servers", "checks"])).endswith("is up, unless an outage hits everybody.")
