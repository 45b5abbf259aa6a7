"""Decide which components need a variable, and what stands in for one that this process does not need (shell).

Components on several machines share one file. A canary's machine then lacks the key of a webhook, and the alarm
engine's machine lacks the passwords of the checks. Nor does a canary need the variables of a check that only other
locations run.
"""

from collections.abc import Collection, Iterator

from canary.config import CanaryConfig
from canary.kinds.registry import KINDS
from fivenines.config.check_locations import check_locations, endpoint_locations, node_at, written_in
from fivenines.config.services import OWN_LOCATION
from fivenines_core.io.variables import Use
from fivenines_core.io.yaml_node import KeyPath, Node
from fivenines_core.model.name_lists import split_names
from fivenines_core.model.settings import NeededBy

_STAND_IN_MARK = "unset-variable-"


def is_needed(use: Use, sections: Collection[str] | None, elsewhere: Collection[KeyPath] = ()) -> bool:
    """Return True if this ``use`` of a variable in a setting matters to one of ``sections``, or with None to any.

    A setting's ``NeededBy`` marks name the sections that read it, such as ``canary`` or ``cfa``. A setting without
    such a mark matters to all. ``elsewhere`` is the result of :func:`probed_elsewhere`.
    """
    path, needs = use.path, [mark for mark in use.shape.marks if isinstance(mark, NeededBy)]
    if not needs or NeededBy.ALL in needs:
        return True
    readers = {section for need in needs for section in need.value}
    # A canary needs the ``from`` of every check, since that says whether the check runs here.
    is_in_from = "from" in path[-2:]  # the last key may be an index into a list
    if not is_in_from and any(path[:length] in elsewhere for length in range(1, len(path) + 1)):
        readers -= {"canary"}
    return bool(readers) if sections is None else not readers.isdisjoint(sections)


def probed_elsewhere(tree: Node, zone: str | None) -> set[KeyPath]:
    """Return the paths of the checks, services and defaults that no canary of this machine uses.

    ``zone`` is the only zone whose canary runs here, or None for all of ``canary.zones``.
    """
    here = {zone} if zone else _own_zones(tree)
    used: set[KeyPath] = set()
    elsewhere: set[KeyPath] = set()
    for check_path in (*check_locations(tree), *endpoint_locations(tree)):
        # The nearest ``from`` decides: that of the check, of its service, or of ``defaults``.
        chosen = next((keys["from"] for keys in written_in(tree, check_path) if "from" in keys), None)
        runs_here = chosen is None or chosen.is_null or not here.isdisjoint(_names(chosen))
        paths = {_as_written(tree, check_path)}
        if check_path[0] == "services":
            service_path = check_path[:2]
            paths |= {service_path, ("defaults",)}
        if runs_here:
            used |= paths
        else:
            elsewhere |= paths
    # A service's settings and ``defaults`` are needed as soon as one check that inherits from them runs here.
    return elsewhere - used


def _as_written(tree: Node, check_path: KeyPath) -> KeyPath:
    """Drop the index 0 from the path of a single check that is written without a list."""
    parent = node_at(tree, check_path[:-1]) if check_path[-1] == 0 else None
    return check_path[:-1] if parent and not isinstance(parent.value, list) else check_path


def _own_zones(tree: Node) -> set[str]:
    if zones := node_at(tree, ("canary", "zones")):
        return _names(zones)
    return {OWN_LOCATION} if tree.get("services") else set(CanaryConfig().zones)


def _names(node: Node) -> set[str]:
    return {name for _, leaf in node.leaves() for name in split_names(leaf.text())}


def is_stand_in(text: str) -> bool:
    """Return True if the text holds a stand-in, whose form need not be checked."""
    return "${" in text or _STAND_IN_MARK in text


def stand_ins(name: str) -> Iterator[str]:
    """Yield texts to try for the unset variable ``name``, until the setting that holds it is valid."""
    word = _STAND_IN_MARK + name.lower().replace("_", "-").strip("-")[:40]
    yield from (f"${{{name}}}", word, "1", f"https://{word}", f"{word}@example.invalid", "127.0.0.1", "true", "0.99")
    yield from (f"{word}:1", "1/s")
    yield from (f"{kind.schemes[0]}://{word}:1" for kind in KINDS.values() if kind.schemes)
