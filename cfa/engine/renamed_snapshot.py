"""Put the current names of services into a decoded snapshot (pure).

Suppose that ``shop`` is renamed to ``store``. Normally ``store`` *takes over* everything that the detectors hold about
``shop``, so that an open incident stays open and nobody is paged again. If ``store`` has been monitored already, there
is no takeover: ``store`` keeps its own alerts, and the alerts of ``shop`` end as if it had been removed. In both cases,
the probe counts, the time for which ``shop`` was watched, its silences and its maintenance windows move to ``store``.

Besides the detectors' sections, these sections of the snapshot are changed here:

* ``desk``: the state of triage, whose ``mutes`` are the silences and maintenance windows.
* ``cube``: the index for probe counts. Its ``nodes`` are *scopes*, the things for which probes are counted, each stored
  as a kind and its values, such as ``["zone_service", ["az1", "shop"]]``. Its ``paths`` are the combinations of host,
  check, resource and so on that probes have had. For a check, the resource is the service's name.
* ``windows``: the counts of each scope over rolling periods of time.

``renames.current`` maps each former name to the current one.
"""

from collections.abc import Mapping
from typing import Any

from cfa.incidents.renaming import with_current_names
from cfa.incidents.silence import Mute
from cfa.statistics.cube import AttemptPath
from cfa.statistics.deployments import DeploymentTracker
from cfa.statistics.packing import pack, unpack
from fivenines_core.model.renames import Renames
from fivenines_core.model.resources import service_of
from fivenines_core.model.spans import union

type State = dict[str, Any]
_NAME_POSITIONS = {"service": 0, "table": 0, "partition": 0, "zone_service": 1}
"""The kinds of scope that name a service or its route (``shop/checkout``), with that name's index in their values."""


def rename_services(state: State, stored_types: Mapping[str, Any], renames: Renames) -> State:
    """Return the snapshot under current names, given the type of each of its sections. ``state`` is changed too."""
    if not renames:
        return state
    if takeovers := _takeovers(state, renames):
        # ``with_current_names`` uses a section's type to find the names of services in it.
        for section in state.keys() & stored_types.keys():
            state[section] = with_current_names(state[section], stored_types[section], takeovers)
    # The rest moves to the current name with or without a takeover.
    state["desk"]["mutes"] = with_current_names(state["desk"]["mutes"], list[Mute], renames)
    state["deployments"] = with_current_names(state["deployments"], DeploymentTracker.stored_type, renames)
    watched = state["checks"].get("watched", {})
    _merge_watched_time(watched.get("services", {}), renames)
    _merge_watched_time(watched.get("traffic", {}), renames)
    _rename_paths(state["cube"]["paths"], renames)
    if successors := _rename_scopes(state["cube"]["nodes"], renames):
        state["windows"] = _move_counts(state["windows"], successors)
    return state


def _takeovers(state: State, renames: Renames) -> Renames:
    """Return the renames whose former name the detectors know, and whose current name they do not."""
    # A service may be known by its checks, its scheduled job, its requests or its tables.
    known: set[str | None] = {*state["checks"].get("monitors", ()), *state["jobs"].get("jobs", ())}
    known.update(state["requests"]["services"])
    if "counters" in state:
        known |= {service_of(resource) for resource in state["counters"]["fleet"]["tables"]}
    # A scope under a new name does not prove that the name was monitored: an earlier start of the engine may have moved
    # the former name's counts there. So new names are left out.
    with_probes = {values[0] for kind, values in state["cube"]["nodes"] if kind == "service"}
    new_names = set(renames.current.values())
    known |= with_probes - new_names
    # Of several former names, only one can hand its alerts over. Inverting the map keeps the last of them.
    predecessors = {current: former for former, current in renames.current.items() if former in known}
    return Renames({former: current for current, former in predecessors.items() if current not in known})


def _merge_watched_time(watched: State, renames: Renames) -> None:
    """Move the periods in which each former name was watched to the current name, and merge those that overlap."""
    for former in watched.keys() & renames.current.keys():
        current = renames.name(former)
        spans = [*watched.pop(former), *watched.get(current, ())]
        watched[current] = union((start, end) for start, end in spans)


def _rename_paths(paths: list[list[Any]], renames: Renames) -> None:
    """Rename each path in place.

    If the renamed path exists already, the old one stays as it is. It cannot be removed, because other state refers to
    paths by their position in the list.
    """
    known = {AttemptPath(*values) for values in paths}
    for index, values in enumerate(paths):
        path = AttemptPath(*values)
        renamed = path._replace(resource=renames.resource(path.resource, path.operation))
        if renamed not in known:
            known.add(renamed)
            paths[index] = list(renamed)


def _rename_scopes(nodes: list[list[Any]], renames: Renames) -> dict[int, int]:
    """Rename each scope in place, unless a scope with the new name, its *successor*, exists already.

    Return a map from the position of each scope that was left unchanged for this reason to the position of its
    successor.
    """
    positions = {(kind, *values): index for index, (kind, values) in enumerate(nodes)}
    successors = {}
    for index, (kind, values) in enumerate(nodes):
        name_position = _NAME_POSITIONS.get(kind)
        if name_position is None:
            continue
        # A database table keeps its name, even if that happens to be a service's former name.
        is_database_table = kind in ("table", "partition") and not service_of(values[name_position])
        if is_database_table:
            continue
        renamed = list(values)
        renamed[name_position] = renames.name(values[name_position])
        successor = positions.setdefault((kind, *renamed), index)
        if successor == index:  # no other scope has the new name
            nodes[index] = [kind, renamed]
        else:
            successors[index] = successor
    return successors


def _move_counts(stored: Any, successors: dict[int, int]) -> Any:
    """Return the stored rolling windows with the counts of each former scope moved to its successor.

    The arrays lie at several depths in ``stored``. Each is packed as a dict with the key ``bytes``. Its first axis is
    the period of time, its second the scope, and any further axes divide the counts by read or write and by outcome.
    """
    if isinstance(stored, list):
        return [_move_counts(item, successors) for item in stored]
    if not isinstance(stored, dict):
        return stored
    is_packed_array = "bytes" in stored
    if not is_packed_array:
        return {key: _move_counts(value, successors) for key, value in stored.items()}
    counts = unpack(stored)
    for former, successor in successors.items():
        counts[:, successor] += counts[:, former]
        counts[:, former] = 0
    return pack(counts)
