"""Choose the destinations that are owed an alert by the routes (pure)."""

from collections.abc import Iterable, Mapping, Sequence

from cfa.config.destinations import (
    LOG_NAME,
    Destination,
    Escalation,
    NotifiedSeverity,
    Route,
    destinations_by_name,
)
from cfa.incidents.incident import Incident, with_table_alias
from fivenines_core.model.subject import owner_of
from fivenines_core.wire.incident import LEARNED_LATE, AffectedService
from fivenines_core.wire.troubles import TroubleKind

_TROUBLES_THAT_CAN_WAIT = (
    TroubleKind.DISK_NEARLY_FULL, TroubleKind.BACKUP_FAILED, TroubleKind.ENGINE_NAME_TAKEN, TroubleKind.RELOAD_REJECTED
)  # fmt: skip
"""The others may hide an outage, or report an event whose ticket closes by itself."""


class Routes:
    """The routing table. A destination is its address: of several names for one, only the first is ever returned.

    * The log gets everything.
    * Without routes, a destination gets every incident of a severity that it accepts.
    * With routes, it gets only those that a route sends to it.
    * A page that matches no route goes to all destinations that accept pages, so that it is not lost. Those that only
      escalations name wait for their turn.
    * If no canary reports (``monitoring_blind``), all destinations are notified, because outages would go unnoticed.
    * A team's destination that no route names gets none of these, except a page that nobody else accepts.
    """

    def __init__(
        self,
        configured: Mapping[str, Destination],
        routes: Sequence[Route] = (),
        escalations: Sequence[Escalation] = (),
    ) -> None:
        self._configured, self._routes, self.escalations = configured, routes, escalations
        self.addresses = {name: each.address for name, each in configured.items()}
        self._by_address = {address: name for name, address in reversed(self.addresses.items())}
        self.aliases = {name: self._by_address[address] for name, address in self.addresses.items()}
        """Maps each name to the one under which its address is notified."""
        self.pagers = {name for name, each in configured.items() if each.traits.reader == "pager"}
        self.fallbacks = {
            self.aliases[name]: each for name, each in reversed(list(configured.items())) if each.fallback
        }
        """The settings that give a destination its fallback."""
        self._with_hours = {self.aliases[name] for each in routes if each.ticket_hours for name in each.to} - {LOG_NAME}
        routed = {name for route in routes for name in route.to}
        self._in_reserve = {name for step in escalations for name in step.to} - routed
        self._off_duty = {name for name, each in configured.items() if each.team} - routed - {LOG_NAME}

    @classmethod
    def from_config(
        cls, destinations: Iterable[Destination], routes: Sequence[Route] = (), escalations: Sequence[Escalation] = ()
    ) -> "Routes":
        """Build the table from the configured destinations, routes and escalations."""
        return cls(destinations_by_name(destinations), routes, escalations)

    @classmethod
    def everywhere(cls, names: Iterable[str]) -> "Routes":
        """Build a table that sends pages to every destination and tickets only to the log."""
        return cls(
            {
                name: Destination.model_construct(kind="log" if name == LOG_NAME else "webhook", url=name)
                for name in names
            }
        )

    def name_for(self, name: str, address: str) -> str | None:
        """Return the destination that has a message which went to this name and ``address``, if that is known."""
        is_same = not address or self.addresses.get(name, "").endswith(address.partition("/")[2])
        return self._by_address.get(address) or (self.aliases.get(name) if is_same else None)

    def destinations_for(
        self, incident: Incident, severity: NotifiedSeverity, part: AffectedService | None = None
    ) -> tuple[str, ...]:
        """Return the destinations of one service's ``part``, or of a whole incident, in the configured order."""
        is_blind = incident.finding == "monitoring_blind"
        names = list(self._configured) if is_blind else self.accepting(severity)
        on_duty = [name for name in names if name not in self._off_duty]
        names = on_duty if severity == "ticket" or set(on_duty) - {LOG_NAME} else names
        if self._routes and not is_blind:
            matching = [route for route in self._routes if _matches(route, incident, severity, part)]
            chosen = {name for route in matching for name in route.to}
            if not matching and severity == "page":
                chosen = set(names) - self._in_reserve - {LOG_NAME} or set(names)
            names = [name for name in names if name in chosen or name == LOG_NAME]
        broken = self.aliases.get(incident.scope["destination"]) if incident.is_about_delivery else None
        return tuple(dict.fromkeys(self.aliases[name] for name in names if self.aliases[name] != broken))

    def ticket_hours(self, name: str, incident: Incident, part: AffectedService | None) -> list[str]:
        """Return the hours of each route that takes a ticket to a destination, or none if it must not wait."""
        is_urgent = incident.finding == "monitoring_blind" or incident.trouble not in (None, *_TROUBLES_THAT_CAN_WAIT)
        if is_urgent or incident.reason == LEARNED_LATE or name not in self._with_hours:
            return []
        own = {alias for alias in self.accepting("ticket") if self.aliases[alias] == name}
        routes = (route for route in self._routes if own.intersection(route.to))
        hours = [route.ticket_hours or "" for route in routes if _matches(route, incident, "ticket", part)]
        return hours if all(hours) else []

    def accepting(self, severity: NotifiedSeverity) -> list[str]:
        """Return all names of the destinations that accept a severity."""
        return [name for name, each in self._configured.items() if severity in each.accepted_severities]


def _matches(route: Route, incident: Incident, severity: NotifiedSeverity, part: AffectedService | None) -> bool:
    if route.severities and severity not in route.severities:
        return False
    category = "availability" if incident.is_test else incident.category  # route a fire drill like a real page
    if route.categories and category not in route.categories:
        return False
    scope = _scope(incident, part)
    for key, values in route.scope.items():
        if key not in scope or ("*" not in values and scope[key] not in values):
            return False
    return concerns(route.tables, incident, part)


def concerns(names: Sequence[str], incident: Incident, part: AffectedService | None) -> bool:
    """Return whether a ``part``, or else the whole incident, is about one of these services or tables, if any."""
    tables = {_scope(incident, part).get("table", ""), *(() if part else incident.blast_radius.tables)}
    services = {owner_of(table) for table in tables}  # the table shop/checkout belongs to the service shop
    return not names or not (tables | services).isdisjoint(names)


def _scope(incident: Incident, part: AffectedService | None) -> dict[str, str]:
    return with_table_alias({"service": part.service, **part.scope} if part else incident.scope)
