"""Check from the zones' state that every replication group has three up-to-date replicas and one leader (pure).

A replication group is the set of replicas that store one partition of the bundled store. Drills use this check to wait
for a healthy store before they start, and for its recovery afterwards.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

REPLICAS = 3
MAX_LAG = 50
"""The number of log entries by which a replica may lag while writes continue."""


def find_incomplete_groups(states: Sequence[Mapping[str, Any] | None]) -> dict[str, str]:
    """Return the problem of each incomplete group; the result is empty if all are healthy.

    ``states`` holds each zone's response to ``GET /state``, or None if the zone did not respond.
    """
    responses = [state for state in states if state is not None]
    problems: dict[str, str] = {}
    if None in states:
        problems["every group"] = f"{states.count(None)} zone(s) do not answer"
    for state in responses:
        down = [node for node, node_state in state["nodes"].items() if not node_state["up"]]
        problems |= {f"groups on {node}": "the storage node is down" for node in down}
    for group, views in _views_by_group(responses).items():
        if problem := _find_group_problem(views):
            problems[group] = problem
    return problems


def _views_by_group(states: Iterable[Mapping[str, Any]]) -> dict[str, dict[str, Mapping[str, Any]]]:
    """Return each node's view of each group, keyed by group and then by node."""
    groups: dict[str, dict[str, Mapping[str, Any]]] = defaultdict(dict)
    for state in states:
        for node, node_state in state["nodes"].items():
            for view in node_state["groups"]:
                groups[view["group"]][node] = view
    return dict(sorted(groups.items()))


def _find_group_problem(views: Mapping[str, Mapping[str, Any]]) -> str | None:
    """Return the problem of one group, given each node's view of it, or None if the group is healthy."""
    # Count only voting replicas that store the items. A log replica keeps just the log.
    storage = {
        node: view for node, view in views.items() if view.get("kept", "items") == "items" and view.get("votes", True)
    }
    leaders = [node for node, view in storage.items() if view["serving"]]
    if len(leaders) != 1:
        return f"{len(leaders)} replicas lead"
    members = storage[leaders[0]].get("members") or tuple(storage)
    storage = {node: view for node, view in storage.items() if node in members}  # ignore leftover replicas
    if len(storage) < REPLICAS or len(members) > REPLICAS:
        return f"{len(storage)} storage replicas of {REPLICAS}, members are {', '.join(sorted(members))}"
    other_followers = [node for node, view in storage.items() if view["leader"] not in (None, leaders[0])]
    if other_followers:
        return f"{', '.join(other_followers)} follow another leader than {leaders[0]}"
    committed = storage[leaders[0]]["committed"]
    behind = [node for node, view in storage.items() if max(view["lag"], committed - view["applied"]) > MAX_LAG]
    return f"{', '.join(behind)} behind the leader" if behind else None
