"""Keep the names of a service's checks when other checks are added, removed or reordered (pure).

A check's name is its id: it names stored series and open incidents. Checks that derive the same name are numbered by
position (``shop``, ``shop-2``), so removing the first would give its name and history to the second. This module
matches the checks to those of the previous configuration instead. The checks of a renamed service keep their names too.

A *stem* is a generated name before numbering: ``shop`` for ``shop-2``. A check's *predecessor* is the check of the
previous configuration whose name it takes over.
"""

import re
from collections import defaultdict, deque
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from typing import Any

import msgspec

from fivenines.config import Config
from fivenines.config.check_locations import check_locations
from fivenines.config.services import check_name, unique_name
from fivenines_core.io.validation_errors import locate
from fivenines_core.io.yaml_node import KeyPath, Node

type Settings = Mapping[str, Any]
"""An entry of ``canary.checks`` as JSON values."""

_NUMBER = re.compile(r"-\d+$")
REQUEST_KEYS = ("kind", "method", "url", "body", "host", "port", "send", "query", "type", "probe")
_MATCH_KEYS: tuple[Callable[[Settings], Hashable], ...] = (
    lambda check: msgspec.json.encode({"from": None, **check, "name": None}, order="sorted"),
    lambda check: tuple(check.get(key) for key in REQUEST_KEYS),
    lambda _: None,
)
"""Ways to recognize a check, best first: it is unchanged, it sends the same request, or it is left over (edited)."""


def check_settings(config: Config) -> list[Settings]:
    """Return the checks of ``config`` in the form in which they are saved."""
    return [check.model_dump(mode="json") for check in config.canary.checks]


def keep_check_names(config: Config, previous: Sequence[Settings]) -> Config:
    """Return ``config`` with each check of ``services`` under the name that it had in ``previous``."""
    if not (names := _changed_names(config, previous)):
        return config
    checks = tuple(
        check.model_copy(update={"name": names[check.name]}) if check.name in names else check
        for check in config.canary.checks
    )
    canary = config.canary.model_copy(update={"checks": checks})
    return config.model_copy(update={"canary": canary, "unfilled": config.unfilled.renamed(names)}).with_inventory()


def renamed_check_problems(old: Config, new: Config) -> list[str]:
    """Return an error message for each check of ``old`` that has another name in ``new``."""
    known = {check.name for check in old.canary.checks}
    return [
        f"the check {old_name} would be called {name} and lose its history; give it 'name: {old_name}'"
        for name, old_name in _changed_names(new, check_settings(old)).items()
        if old_name in known
    ]


def _changed_names(config: Config, previous: Sequence[Settings]) -> dict[str, str]:
    """Map the present name of each check that needs another one to that name."""
    renames = config.cfa.inventory.renames
    # Put the previous checks under the current names of their services.
    previous = [{**check, "service": renames.name(check.get("service") or "") or None} for check in previous]
    all_stems = _stems_of_generated_names(config)
    contested = _contested_names(config, all_stems, previous)
    # Only the checks in ``stems`` may be renamed. All other checks and endpoints keep their names, which are reserved.
    stems = {name: own for name, own in all_stems.items() if name in contested}
    reserved = {target.name for target in config.canary.checks} | {target.name for target in config.canary.endpoints}
    reserved -= stems.keys()
    checks = [check.model_dump(mode="json") for check in config.canary.checks if check.name in stems]
    names = _match(checks, stems, [check for check in previous if check["name"] not in reserved])

    # A check without a predecessor keeps its generated name, unless that has just gone to another check. It then gets
    # the next free number.
    taken = {*reserved, *names.values()}
    without_predecessor = [name for name in stems if name not in names]
    last_numbers = dict.fromkeys((*taken, *without_predecessor), 1)
    for name in without_predecessor:
        if name in taken:
            current_stem, *_ = stems[name]
            names[name] = unique_name(current_stem, last_numbers)
    return {name: kept for name, kept in names.items() if name != kept}


def _contested_names(config: Config, generated: Iterable[str], previous: Sequence[Settings]) -> set[str]:
    """Return the only names that may have to change: numbered ones, their stems, and those of renamed services."""
    renamed_services = set(config.cfa.inventory.renames.current.values())
    numbered = {name for name in (*generated, *(check["name"] for check in previous)) if _NUMBER.search(name)}
    contested = numbered | {_NUMBER.sub("", name) for name in numbered}
    contested |= {check["name"] for check in previous if check["service"] in renamed_services}
    contested |= {check.name for check in config.canary.checks if check.service in renamed_services}
    return contested


def name_under(name: str, service: str, former: str) -> str:
    """Return the form that a name derived from ``service`` had under the service's ``former`` name."""
    return former + name.removeprefix(service) if f"{name}-".startswith(f"{service}-") else name


def _stems_of_generated_names(config: Config) -> dict[str, list[str]]:
    """Map each check name that the user did not choose to its stems.

    There is one stem for the service's current name, followed by one for each of its former names.
    """
    written = [(service, check) for service, definition in config.services.items() for check in definition.all_checks]
    first = len(config.canary.checks) - len(written)  # they follow the explicit entries
    renames = config.cfa.inventory.renames
    tree = config.origin.tree
    check_paths = check_locations(tree) if renames else []
    stems = {}
    for index, (service, shorthand) in enumerate(written, first):
        name = config.canary.checks[index].name
        service_names = renames.all_names(service)
        was_renamed = len(service_names) > 1
        if name != shorthand.name:  # the shorthand has no name, or its name was taken and has been numbered
            stems[name] = [check_name(known, shorthand) for known in service_names]
        elif was_renamed and not _has_written_name(check_paths[index], tree):
            # The name was generated by :mod:`.variable_names`, because the check's target holds a variable.
            stems[name] = [name_under(name, service, known) for known in service_names]
    return stems


def _has_written_name(check_path: KeyPath, tree: Node) -> bool:
    deepest_written, _, _ = locate((*check_path, "name"), tree)
    return deepest_written[-1] == "name"


def _match(checks: Sequence[Settings], stems: Mapping[str, list[str]], previous: Sequence[Settings]) -> dict[str, str]:
    """Map the names of ``checks`` to those of their predecessors, which have the same service and stem.

    There is one round for each of ``_MATCH_KEYS``. In it, each check that is still unmatched takes the first previous
    check that has the same key, and whose name is not yet taken.
    """
    names: dict[str, str] = {}
    for match_key in _MATCH_KEYS:
        if len(names) == len(checks) or not previous:
            break
        taken = set(names.values())
        candidates: dict[Hashable, deque[str]] = defaultdict(deque)
        for old in (check for check in previous if check["name"] not in taken):
            for stem in {old["name"], _NUMBER.sub("", old["name"])}:  # shop-2 may also come from the path /2
                candidates[old.get("service"), stem, match_key(old)].append(old["name"])
        for check in (check for check in checks if check["name"] not in names):
            for stem in stems[check["name"]]:
                queue = candidates[check["service"], stem, match_key(check)]
                while queue and queue[0] in taken:  # names stay queued when they are taken, perhaps under two stems
                    queue.popleft()
                if queue:
                    names[check["name"]] = queue[0]
                    taken.add(queue[0])
                    break
    return names
