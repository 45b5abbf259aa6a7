"""Check the titles of groups in the settings, and put the groups' services into routes and escalations (pure).

A reload does this afresh, so a route follows the present members. The alarm engine routes only by services.
"""

from collections.abc import Iterator

from cfa.config import CfaConfig
from fivenines_core.io.yaml_node import KeyPath
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.similar_names import similar_names


def with_members_of_groups(cfa: CfaConfig) -> CfaConfig:
    """Return the settings with the services of each route's and escalation's ``groups`` added to those that it names."""

    def with_members(names: tuple[str, ...], titles: tuple[str, ...]) -> tuple[str, ...]:
        if not titles:
            return names
        members = [name for name, settings in cfa.alerts.services.items() if settings.group in titles]
        return tuple(dict.fromkeys([*names, *members]))  # a saved configuration has the members already

    routes = [route.model_copy(update={"tables": with_members(route.tables, route.groups)}) for route in cfa.routes]
    steps = [step.model_copy(update={"services": with_members(step.services, step.groups)}) for step in cfa.escalations]
    return cfa.model_copy(update={"routes": tuple(routes), "escalations": tuple(steps)})


def group_problems(cfa: CfaConfig) -> Iterator[tuple[KeyPath, str]]:
    """Yield the place and the message for each group of a route or an escalation that does not exist.

    With ``discover`` that is only a warning, since the group may get its services later.
    """
    if not cfa.inventory.has_discovery:
        yield from ((place, cfa.inventory.unknown_group(title)) for place, title in _unknown_groups(cfa))


def undiscovered_group(title: str, inventory: Inventory) -> str:
    """Warn of a group that has no service unless one is discovered."""
    warning = f"the group '{title}' has no service in the file, only those that are discovered in it"
    if close := similar_names(title, inventory.groups()):
        return f"{warning}; did you mean '{close[0]}'?"
    return warning


def _unknown_groups(cfa: CfaConfig) -> Iterator[tuple[KeyPath, str]]:
    groups = cfa.inventory.groups()
    titles_by_rule = {("routes", number): route.groups for number, route in enumerate(cfa.routes)}
    titles_by_rule |= {("escalations", number): step.groups for number, step in enumerate(cfa.escalations)}
    for rule, titles in titles_by_rule.items():
        for index, title in enumerate(titles):
            if title not in groups:
                yield ("cfa", *rule, "groups", index), title


def group_warnings(cfa: CfaConfig) -> Iterator[tuple[KeyPath, str]]:
    """Yield the place and a warning for each likely mistake by which a service would miss its group's route."""
    for place, title in _unknown_groups(cfa):
        yield place, undiscovered_group(title, cfa.inventory)
    groups = cfa.inventory.groups()
    first_spellings: dict[str, str] = {}
    for title, members in groups.items():
        first = first_spellings.setdefault("".join(title.casefold().split()), title)
        if first != title:
            yield ("services", members[0], "group"), f"'{title}' and '{first}' are two groups; write one title for both"
    for number, route in enumerate(cfa.routes):
        if not groups.keys().isdisjoint(route.scope.get("group", ())):
            advice = "in a scope, group means DynamoDB tables; for services, write groups beside to"
            yield ("cfa", "routes", number, "scope", "group"), advice
