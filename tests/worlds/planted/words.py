"""Faults to plant in the times and costs that messages state."""

from tests.worlds.planted.fault import Fault

FAULTS = {
    "a_second_return_has_its_own_start": Fault(
        "cfa.messages.description:latest_start",
        "max(since, affected.returns.since)",
        "since",
    ),
    "unwatched_time_costs_nothing": Fault(
        "cfa.uptime.record:WatchedTime.while_checked",
        "clip(checked, *each.span)",
        "[each.span]",
    ),
}
