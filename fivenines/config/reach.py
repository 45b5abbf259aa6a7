"""Find the destinations that an outage can page, and warn of the teams and destinations that none can (pure).

Sample outages are put to the alarm engine's own routing table, so that its rules are not repeated here.
"""

import hashlib
from collections.abc import Iterator

from cfa.config import CfaConfig
from cfa.config.destinations import Destination, Route, destinations_by_name
from cfa.delivery.planning.routes import Routes, concerns
from cfa.incidents.incident import Incident
from fivenines_core.io.validation_errors import locate
from fivenines_core.io.yaml_node import Node
from fivenines_core.model.resources import owner_of
from fivenines_core.wire.incident import Category
from fivenines_core.wire.scope import Scope

_ROUTED_CATEGORIES: tuple[Category, ...] = ("availability", "latency", "durability", "monitoring")


def paged_destinations(cfa: CfaConfig) -> set[str]:
    """Return the names of the destinations that can get a page: by a route, by an escalation or as a fallback."""
    routes = Routes.from_config(cfa.destinations, cfa.routes, cfa.escalations)
    paged: set[str] = set()
    for outage in _sample_outages(cfa):
        paged.update(routes.destinations_for(outage, "page"))
        for step in cfa.escalations:
            if outage.category != "monitoring" and concerns(step, outage, None):
                paged.update(routes.aliases[name] for name in step.to)
    paged.update(routes.aliases[name] for name in _paged_after_discovery(cfa) if name in routes.accepting("page"))

    fallbacks = {name: routes.aliases[each.fallback] for name, each in routes.fallbacks.items() if each.fallback}
    # A fallback may have a fallback of its own.
    while further := {fallbacks[name] for name in paged if name in fallbacks} - paged:
        paged |= further
    # Names with the same address count as one destination. ``aliases`` maps each to the first, which ``paged`` has.
    return {name for name, first_name in routes.aliases.items() if first_name in paged}


def _paged_after_discovery(cfa: CfaConfig) -> Iterator[str]:
    """Yield the destinations of the groups and teams that may get their services from discovery."""
    if not cfa.inventory.has_discovery:
        return
    for route in cfa.routes:
        if route.groups and not _is_for_tickets(route):
            yield from route.to
    for step in cfa.escalations:
        if step.groups:
            yield from step.to
    for name, destination in destinations_by_name(cfa.destinations).items():
        if destination.team in cfa.inventory.discovery_teams:
            yield name


def _sample_outages(cfa: CfaConfig) -> Iterator[Incident]:
    """Yield an outage of each resource, and outages that fit each route with a scope or with categories."""
    services = cfa.inventory.services
    has_tables = _has_tables(cfa)
    named = {name for route in cfa.routes for name in _resources_of(route)}
    named.update(name for step in cfa.escalations for name in step.services)
    resources = {name for name in (*services, *named) if has_tables or owner_of(name) in services}
    for name in resources:
        yield _outage({"service": name})
    if has_tables or cfa.inventory.has_discovery:
        yield _outage({})  # the whole store, or a discovered service that no route names

    # A route with a scope or with categories may match none of those outages, so each gets samples made to fit it.
    for route in cfa.routes:
        if _is_for_tickets(route) or not (route.scope or route.categories):
            continue
        # A route lists the values that it accepts for each key, and one of them is enough to match.
        scope = {key: values[0] for key, values in route.scope.items() if values}
        if "endpoint" in scope:
            checks = _known_checks(route, cfa)
            if not checks:
                continue
            scope["endpoint"] = checks[0]
        scopes = [scope]
        if names := _resources_of(route):
            scopes = [scope | {"service": name, "table": name} for name in names if name in resources]
        for category in _ROUTED_CATEGORIES:
            if category in (route.categories or ("availability",)):
                yield from (_outage(each, category) for each in scopes)


def _has_tables(cfa: CfaConfig) -> bool:
    """Return whether DynamoDB tables may be monitored. They need not be configured, so any name may be a table's."""
    return not cfa.inventory.services or bool(cfa.inventory.endpoints or cfa.counters_feed)


def _known_checks(route: Route, cfa: CfaConfig) -> list[str]:
    """Return the checks and DynamoDB endpoints in a route's scope that exist, and so can fail."""
    names = list(route.scope["endpoint"])
    if _has_tables(cfa):
        return names
    checks = {check for service in cfa.inventory.services.values() for check in service.checks}
    return sorted(checks if "*" in names else checks.intersection(names))


def _resources_of(route: Route) -> list[str]:
    """Return the resources that a route names."""
    names = (*route.tables, *route.scope.get("service", ()), *route.scope.get("table", ()))
    return [name for name in names if name != "*"]


def _is_for_tickets(route: Route) -> bool:
    return set(route.severities) == {"ticket"}


def _outage(scope: dict[str, str], category: Category = "availability") -> Incident:
    return Incident(
        id="sample",
        severity="page",
        scope=Scope(scope),
        category=category,
        operations=(),
        side="both",
        opened_at=0.0,
        first_failure_at=0.0,
        reason="",
        summary="",
    )


def is_meant_for_pages(name: str, cfa: CfaConfig) -> bool:
    """Return False for a destination that is set up only for tickets, or only to name the mail server."""
    destination = destinations_by_name(cfa.destinations)[name]
    if not destination.pages_someone:
        return False
    if own_routes := [route for route in cfa.routes if name in route.to]:
        return not all(map(_is_for_tickets, own_routes))
    is_mail_server = destination.smtp is not None and destination.smtp is cfa.mail_server and not destination.team
    mails_reports = any(receiver.addresses for report in cfa.all_reports for receiver in report.to)
    has_customer_mail = cfa.has_subscriptions or any(customer.to for customer in cfa.customers)
    mails_customers = has_customer_mail and not cfa.has_own_customer_mail_server
    return not (is_mail_server and (mails_reports or mails_customers))


def unreachable_destinations(tree: Node, cfa: CfaConfig) -> Iterator[str]:
    """Yield a warning for each team or other destination that is meant for pages, and that no outage can page."""
    destinations = destinations_by_name(cfa.destinations)
    paged = paged_destinations(cfa)
    unreachable = [name for name in destinations if name not in paged and is_meant_for_pages(name, cfa)]
    # A team that owns no service and is never paged is "idle". It gets one warning, instead of one per destination.
    busy_teams = {destinations[name].team for name in paged if destinations[name].pages_someone}
    busy_teams.update(service.team for service in cfa.inventory.services.values())
    idle_teams = {destinations[name].team for name in unreachable}.intersection(cfa.inventory.teams) - busy_teams

    for team in sorted(idle_teams):
        _, node, line = locate(("teams", team), tree)
        yield (
            f"{node.file}:{line}: teams.{team}: no outage can page this team; give a service 'team: {team}', "
            "or escalate to it from a team that owns one"
        )
    for name in unreachable:
        if destinations[name].team not in idle_teams:
            yield f"{tree.file}: no outage can page the destination {name}; {_remedy(name, cfa)}"


def _remedy(destination: str, cfa: CfaConfig) -> str:
    routes_by_check = (route for route in cfa.routes if destination in route.to and route.scope.get("endpoint"))
    if any(not _known_checks(route, cfa) for route in routes_by_check):
        return "a route's endpoint must name a check, so correct the name or route by service"
    return "name it in a route that fits a service, in an escalation or as a fallback"


def delivery_digest(destination: Destination) -> str:
    """Return a digest of what a test page tries: the address and the login, but not the destination's name."""
    mail_server = destination.smtp.model_dump_json() if destination.smtp else ""  # the address omits its login
    return hashlib.sha256(f"{destination.address}{mail_server}".encode()).hexdigest()


def paging_by_digest(cfa: CfaConfig) -> dict[str, bool]:
    """Map the :func:`delivery_digest` of each destination to whether an outage can page it."""
    paged = paged_destinations(cfa)
    return {delivery_digest(each): name in paged for name, each in destinations_by_name(cfa.destinations).items()}
