"""Put the current names of services into a decoded snapshot (pure).

A renamed service takes over everything that the detectors hold, so that its incident stays open and nobody is paged
again. If the new name has been monitored already, it keeps its own alerts, and the former name's end as those of a
removed service do. Counts of probes, watched time, silences and maintenance windows move in both cases.
"""

from typing import Any

from cfa.incidents.renaming import with_current_names
from cfa.statistics.cube import AttemptPath
from cfa.statistics.packing import pack, unpack
from cfa.statistics.spans import union
from fivenines_core.model.renames import Renames
from fivenines_core.model.subject import service_of

State = dict[str, Any]
_NAME_POSITIONS = {"service": 0, "table": 0, "partition": 0, "zone_service": 1}
"""The kinds of scope that name a service or route, with the index of that name among their values."""


def rename_services(state: State, renames: Renames) -> State:
    """Return the snapshot under current names. ``state`` may be changed too."""
    if not renames:
        return state
    if successions := _successions(state, renames):
        state = with_current_names(state, successions)
        _rename_detector_keys(state, successions)
    state["desk"]["mutes"] = with_current_names(state["desk"]["mutes"], renames)
    watched = state["checks"].get("watched", {}).get("services", {})
    for former in watched.keys() & renames.current.keys():
        watched[renames.name(former)] = union(
            map(tuple, (*watched.pop(former), *watched.get(renames.name(former), ())))
        )
    _rename_paths(state["cube"]["paths"], renames)
    if duplicates := _rename_scopes(state["cube"]["nodes"], renames):
        state["windows"] = _move_counts(state["windows"], duplicates)
    return state


def _successions(state: State, renames: Renames) -> Renames:
    """Return the renames whose former name the detectors know, and whose current name they do not."""
    tables = state["counters"]["fleet"]["tables"] if "counters" in state else ()
    known = {*state["checks"].get("monitors", ()), *state["jobs"].get("jobs", ())}
    known |= {service_of(table) for table in tables}
    known |= {values[0] for kind, values in state["cube"]["nodes"] if kind == "service"} - set(renames.current.values())
    predecessors = {current: former for former, current in renames.current.items() if former in known}
    return Renames({former: current for current, former in predecessors.items() if current not in known})


def _rename_detector_keys(state: State, renames: Renames) -> None:
    """Translate the names that are stored as keys of a mapping, or at a position in a row."""
    checks, jobs, groups = state["checks"], state["jobs"], state["checks"].get("groups", {})
    for owner, key in ((checks, "monitors"), (groups, "resolved"), (jobs, "jobs"), (jobs, "open"), (jobs, "closed")):
        owner[key] = {renames.name(name): value for name, value in owner.get(key, {}).items()}
    _rename_column(state["versions"].get("witnesses", []), 0, renames)
    _rename_column([series for series, _ in state["evidence"].get("failing", [])], 4, renames)
    state["probed"] = [renames.name(table) for table in state["probed"]]
    for detector in filter(None, (state.get("counters"), state.get("slow"))):
        _rename_column(detector["failing"], 0, renames)
        _rename_column(detector["tell_attempts"], 1, renames)


def _rename_column(rows: list[list[Any]], column: int, renames: Renames) -> None:
    for row in rows:
        row[column] = renames.name(row[column])


def _rename_paths(paths: list[list[Any]], renames: Renames) -> None:
    """Rename each path unless the result exists, because other state refers to paths by their position."""
    known = {AttemptPath(*values) for values in paths}
    for index, path in enumerate([AttemptPath(*values) for values in paths]):
        renamed = path._replace(table=renames.table(path.table, path.operation))
        if renamed not in known:
            known.add(renamed)
            paths[index] = list(renamed)


def _rename_scopes(nodes: list[list[Any]], renames: Renames) -> dict[int, int]:
    """Rename each scope unless the result exists; return the positions of those scopes, and of their successors."""
    positions = {(kind, *values): index for index, (kind, values) in enumerate(nodes)}
    duplicates = {}
    for index, (kind, values) in enumerate(nodes):
        if (at := _NAME_POSITIONS.get(kind)) is None or (kind in ("table", "partition") and not service_of(values[at])):
            continue
        renamed = [*values[:at], renames.name(values[at]), *values[at + 1 :]]
        if (successor := positions.setdefault((kind, *renamed), index)) == index:
            nodes[index] = [kind, renamed]
        else:
            duplicates[index] = successor
    return duplicates


def _move_counts(stored: Any, successors: dict[int, int]) -> Any:
    """Move counts between scopes in every packed array of the rolling windows, whose second axis is the scope."""
    if isinstance(stored, list):
        return [_move_counts(item, successors) for item in stored]
    if not isinstance(stored, dict):
        return stored
    if "bytes" not in stored:
        return {key: _move_counts(value, successors) for key, value in stored.items()}
    counts = unpack(stored)
    for former, successor in successors.items():
        counts[:, successor] += counts[:, former]
        counts[:, former] = 0
    return pack(counts)
