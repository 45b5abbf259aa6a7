"""Find the members of the groups in ``console.public_services``, and check that list (pure)."""

from collections.abc import Iterator

from cfa.config import CfaConfig
from dashboards.config import ConsoleConfig, PublicGroup
from fivenines.config.groups import undiscovered_group
from fivenines.config.misfits import is_misfit, unknown_service
from fivenines.config.status_pages import name_problem, part_doubt
from fivenines_core.io.yaml_node import KeyPath
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.resources import owner_of
from fivenines_core.wire.service_points import MAX_SERVICES

_PLACE = ("console", "public_services")


def with_public_groups(console: ConsoleConfig, inventory: Inventory) -> ConsoleConfig:
    """Return the console's settings with the present members of the groups that they publish."""
    titles = {entry.group for entry in console.public_services if isinstance(entry, PublicGroup)}
    members = {title: tuple(names) for title, names in inventory.groups().items() if title in titles}
    return console.model_copy(update={"public_groups": members})


def public_problems(console: ConsoleConfig, cfa: CfaConfig) -> Iterator[tuple[KeyPath, str]]:
    """Yield the place and the message for each entry that the page cannot show."""
    # Discovery fills and empties groups at any time, which must not make the settings invalid.
    if cfa.inventory.has_discovery:
        return _unwritten_services(console, cfa)
    return _group_problems(console, cfa.inventory)


def _unwritten_services(console: ConsoleConfig, cfa: CfaConfig) -> Iterator[tuple[KeyPath, str]]:
    """Yield each name that is not a service of the file. It would publish whichever host is discovered under it."""
    for index, entry in enumerate(console.public_services):
        if isinstance(entry, str) and is_misfit(cfa.inventory.renames.name(entry), cfa):
            yield (*_PLACE, index), unknown_service(owner_of(entry), cfa.inventory)


def _group_problems(console: ConsoleConfig, inventory: Inventory) -> Iterator[tuple[KeyPath, str]]:
    """Yield each unknown group, and the list if its groups make the page too long."""
    for index, entry in enumerate(console.public_services):
        if isinstance(entry, PublicGroup) and entry.group not in console.public_groups:
            yield (*_PLACE, index, "group"), inventory.unknown_group(entry.group)
    count = len(console.main_page.services)
    if count > MAX_SERVICES:
        yield _PLACE, f"a page shows up to {MAX_SERVICES} services, and with its groups this has {count}; name fewer"


def public_warnings(console: ConsoleConfig, cfa: CfaConfig) -> Iterator[tuple[KeyPath, str]]:
    """Yield the place and the message for each empty group, and each name that will probably never have data."""
    for index, entry in enumerate(console.public_services):
        if isinstance(entry, PublicGroup) and entry.group not in console.public_groups:
            yield (*_PLACE, index, "group"), undiscovered_group(entry.group, cfa.inventory)
        if isinstance(entry, str) and (doubt := _name_doubt(entry, cfa)):
            yield (*_PLACE, index), doubt


def _name_doubt(name: str, cfa: CfaConfig) -> str | None:
    inventory = cfa.inventory
    if owner_of(name) in inventory.services:
        return name_problem(name, inventory) or part_doubt(name, inventory)
    if name in inventory.groups():
        return f"'{name}' is a group, not a service; to show its members, write {{group: {name!r}}}"
    return unknown_service(owner_of(name), inventory) if is_misfit(name, cfa) else None
