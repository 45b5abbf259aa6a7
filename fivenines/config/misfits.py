"""Find settings, silences and windows that name no existing service, and services that no route names (pure).

These are warnings, not errors: a service can also be known only from the counters that its customers send.
"""

from collections.abc import Collection, Iterable, Iterator
from fnmatch import fnmatchcase

from cfa.config import CfaConfig
from cfa.incidents.silence import patterns_in
from fivenines_core.io.validation_errors import locate
from fivenines_core.io.yaml_node import KeyPath, Node
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.name_lists import unknown_name_remedy
from fivenines_core.model.resources import owner_of, service_of
from fivenines_core.model.similar_names import similar_names
from fivenines_core.wire.api_monitoring import Mute


def misfit_settings(tree: Node, cfa: CfaConfig) -> Iterator[str]:
    """Yield ``file:line: key: text`` for each setting that fits no service. ``cfa`` has the inventory."""
    for location, name in misfit_references(cfa):
        path, node, line = locate(location, tree)
        yield f"{node.file}:{line}: {'.'.join(map(str, path))}: {unknown_service(name, cfa.inventory)}"


def misfit_references(cfa: CfaConfig) -> Iterator[tuple[KeyPath, str]]:
    """Yield the place of each setting that fits no service, and the service that it names."""
    references = list(_service_references(cfa))
    if not _has_tables(cfa):  # otherwise a resource need not be a service
        references += _resource_references(cfa)
    for location, name in references:
        if is_misfit(name, cfa):
            yield location, owner_of(name)


def is_misfit(name: str, cfa: CfaConfig) -> bool:
    """Return whether there are services or they will be discovered, and a name fits none of them."""
    services = cfa.inventory.services
    # "*" stands for all services, and "store" for a monitored DynamoDB store as a whole.
    fits = owner_of(name) in services or name == "*" or (_has_tables(cfa) and name == "store")
    return (bool(services) or cfa.inventory.has_discovery) and not fits


def _has_tables(cfa: CfaConfig) -> bool:
    return bool(cfa.inventory.endpoints or cfa.counters_feed)


def objectives_of_parts(cfa: CfaConfig) -> Iterator[tuple[KeyPath, str]]:
    """Yield the place and a warning for each objective of a part, such as ``api/acme``, that its alerts ignore."""
    for name in cfa.objectives.tables:
        service = service_of(name)
        if cfa.inventory.has_traffic_alert(service):
            problem = f"the alerts and the uptime of {name} follow the objective of {service}, not this one"
            yield ("cfa", "objectives", "tables", name), f"{problem}; for a customer's target, use slas and customers"


def unrouted_services(tree: Node, cfa: CfaConfig) -> Iterator[str]:
    """Yield a warning for each service whose pages no route can match, if routes or teams choose the destinations."""
    routed: set[str] = set()
    for route in cfa.routes:
        takes_outages = not route.categories or "availability" in route.categories
        if takes_outages and route.severities != ("ticket",):
            names = route.tables or route.scope.get("service") or route.scope.get("table")
            if names:
                routed.update(map(owner_of, names))
            elif not route.groups:
                routed.add("*")  # a route that names neither services nor groups matches all
    if "*" in routed or not (cfa.routes or any(each.team for each in cfa.destinations)):
        return
    has_owners = any(service.team for service in cfa.inventory.services.values())
    others = "every team that owns a service" if has_owners else "the other destinations"
    for name in sorted(filter(cfa.inventory.notifies, cfa.inventory.services.keys() - routed)):
        path, node, line = locate(("services", name), tree)
        yield (
            f"{node.file}:{line}: {'.'.join(map(str, path))}: {name} has no destination, so its pages go to {others}; "
            "give it notify, or a team that has one"
        )


def _service_references(cfa: CfaConfig) -> Iterator[tuple[KeyPath, str]]:
    for number, step in enumerate(cfa.escalations):
        yield from ((("cfa", "escalations", number, "services", n), name) for n, name in enumerate(step.services))
    for number, route in enumerate(cfa.routes):
        for index, name in enumerate(route.scope.get("service", ())):
            yield ("cfa", "routes", number, "scope", "service", index), name
    for index, name in enumerate(cfa.report.services if cfa.report else ()):
        yield ("cfa", "report", "services", index), name


def _resource_references(cfa: CfaConfig) -> Iterator[tuple[KeyPath, str]]:
    for number, route in enumerate(cfa.routes):
        for index, name in enumerate(route.tables):
            yield ("cfa", "routes", number, "tables", index), name
        for index, name in enumerate(route.scope.get("table", ())):
            yield ("cfa", "routes", number, "scope", "table", index), name
    for key, objectives in (("tables", cfa.objectives.tables), ("slow", cfa.objectives.slow)):
        yield from ((("cfa", "objectives", key, name), name) for name in objectives)


def misfit_mutes(mutes: Iterable[Mute], inventory: Inventory) -> Iterator[str]:
    """Yield a line for each service, team or group in a silence or window, as the API lists them, that matches no service."""
    if inventory.has_discovery:  # they may be for discovered services, which the file does not have
        return
    for mute in mutes:
        kind = "silence" if mute.kind == "silence" else "maintenance window"
        if mute.teams or mute.groups:  # it covers whichever services they have, so only they are checked
            for title in sorted(mute.groups.keys() - inventory.groups().keys()):
                yield f"the {kind} {mute.id} is for the group '{title}', which has no service"
            for team in mute.teams:
                if not inventory.services_of(team):
                    yield f"the {kind} {mute.id} is for the team {team}, which owns no service"
            continue
        if not inventory.services:
            continue
        patterns = [inventory.renames.name(each) for each in patterns_in("service", mute.scope.get("service", "*"))]
        misfits = [each for each in patterns if not any(fnmatchcase(name, each) for name in inventory.services)]
        effect = "has no effect" if misfits == patterns else "applies only in part"
        for pattern in misfits:
            yield f"the {kind} {mute.id} {effect}: {unknown_service(pattern, inventory)}"


def unknown_service(name: str, inventory: Inventory) -> str:
    """Say that there is no such service, and which one may be meant."""
    if name in inventory.renames.current and inventory.renames.name(name) in inventory.services:
        return f"the service '{name}' is now called '{inventory.renames.name(name)}'; write that"
    if remedy := unknown_name_remedy(name):
        return f"there is no service '{name}'; {remedy}"
    if inventory.has_discovery and not similar_names(name, inventory.services):
        return f"the file has no service '{name}'; if it is discovered, write it into the file or name its group"
    return f"there is no service '{name}'{nearest_name(name, inventory.services)}"


def nearest_name(name: str, names: Collection[str]) -> str:
    """Return the end of a sentence that suggests the most similar of ``names``."""
    if close := similar_names(name, names):
        return f"; did you mean '{close[0]}'?"
    if distant := similar_names(name, names, min_similarity=0):
        return f"; the nearest name is '{distant[0]}'"
    return ""
