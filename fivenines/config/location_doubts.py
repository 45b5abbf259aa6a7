"""Warn of settings that do not fit the locations. None is an error, since a location may be added later (shell)."""

from collections.abc import Iterator

from canary.config.share import withheld_message
from cfa.config import CfaConfig
from fivenines.config.check_locations import node_at
from fivenines_core.io.validation_errors import locate
from fivenines_core.io.yaml_node import KeyPath, Node
from fivenines_core.model.inventory import Inventory, MonitoredService
from fivenines_core.model.name_lists import split_names
from fivenines_core.model.similar_names import similar_names


def unknown_locations(tree: Node, targets: list[KeyPath], locations: tuple[str, ...]) -> Iterator[str]:
    """Yield a warning for each name in a ``from`` that is none of ``locations``. ``targets`` lead to the checks."""
    # A ``from`` may stand in ``defaults``, in a service or in a check. Each of these is looked at once.
    service_paths = [path[:2] for path in targets if path[0] == "services"]
    owners = dict.fromkeys([("defaults",), *service_paths, *targets])
    for owner in owners:
        node = node_at(tree, (*owner, "from"))
        for entry in node.as_list() if node else ():
            for name in split_names(entry.text()):
                if name not in locations:
                    yield entry.message((*owner, "from"), _unknown_location(name, locations))


def _unknown_location(name: str, locations: tuple[str, ...]) -> str:
    close = similar_names(name, locations)
    other = f"did you mean '{close[0]}'? Otherwise" if close else f"choose from {', '.join(locations)}, or"
    return (
        f"there is no location '{name}', so nothing is probed from there; {other} run `fivenines locations add {name}`"
    )


def unreachable_quorums(tree: Node, cfa: CfaConfig, locations: tuple[str, ...]) -> Iterator[str]:
    """Yield a warning for each quorum above the number of locations. The alarm engine then requires all of them."""
    for name, settings in [(None, cfa.alerts.default), *cfa.alerts.services.items()]:  # None stands for the defaults
        if not settings.quorum:
            continue
        count = _most_locations(cfa.inventory.services[name], cfa.inventory) if name else len(locations)
        if settings.quorum > count > 0:
            shorthand = ("services", name, "quorum") if name else ("defaults", "quorum")
            path, node, _ = locate(shorthand, tree)
            if path != shorthand:  # ``locate`` stops at the last key that exists, so the quorum is written under cfa
                in_full = ("cfa", "alerts", "services", name) if name else ("cfa", "alerts", "default")
                path, node, _ = locate((*in_full, "quorum"), tree)
            yield node.message(
                path,
                f"there are not {settings.quorum} locations that probe, so a failure seen by all of them pages; "
                f"write at most {count}, or add locations",
            )


def _most_locations(service: MonitoredService, inventory: Inventory) -> int:
    counts = (len(inventory.locations_of(check)) for check in service.checks.values())
    return max(counts, default=len(inventory.locations))


def withheld_check(tree: Node, check: KeyPath, keys: tuple[str, ...]) -> str:
    """Return the warning for the check at ``check``, whose setting ``keys`` holds a credential."""
    path, node, line = locate((*check, *keys), tree)
    return f"{node.file}:{line}: {'.'.join(map(str, path))}: {withheld_message('.'.join(keys))}"
