"""Choose the destinations of a page or a ticket, according to the configured routes (pure).

An incident may affect several services, and each of them is routed separately. Where ``affected``
is None, the incident is routed as a whole.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace

from cfa.config.destinations import LOG_NAME, Destination, Escalation, NotifiedSeverity, Route, destinations_by_name
from cfa.incidents.incident import Incident, with_service_as_resource
from fivenines_core.model.resources import owner_of
from fivenines_core.wire.incident import LEARNED_LATE, AffectedService
from fivenines_core.wire.internal_problems import InternalProblemKind
from fivenines_core.wire.scope import Scope

_PROBLEMS_THAT_CAN_WAIT = (
    InternalProblemKind.DISK_NEARLY_FULL,
    InternalProblemKind.BACKUP_FAILED,
    InternalProblemKind.ENGINE_NAME_TAKEN,
    InternalProblemKind.RELOAD_REJECTED,
    InternalProblemKind.HOSTS_NOT_WATCHED,
)
"""The problems of fivenines itself whose tickets wait for a route's ``ticket_hours``, such as office hours.

Its other problems are sent at once, because they may hide an outage, or may close before those hours begin.
"""


class Routes:
    """The routing table.

    Several configured names may have the same address, that is, deliver to the same place. They count as one
    destination, under the first of those names, so that no message arrives twice.

    * The log gets everything.
    * Without routes, a destination gets every incident of a severity that it accepts.
    * With routes, it gets only those that a route sends to it. A route for one check or part matches whenever
      that one fails, whatever else does.
    * A page that matches no route goes to all destinations that accept pages, so that it is not lost. A destination
      that only escalations name is left out, and gets the page when its escalation is due.
    * If the news that a destination is broken would page only broken ones, the others get it like a page without a route.
    * If no canary reports (``monitoring_blind``), all destinations are notified, because outages would go unnoticed.
      If only one service is unwatched, the destinations of that service's tickets and pages are notified.
    * A destination that belongs to a team, and that no route names, is left out of all the rules above. It gets only a
      page that would otherwise reach nothing but the log.
    """

    def __init__(
        self,
        configured: Mapping[str, Destination],
        routes: Sequence[Route] = (),
        escalations: Sequence[Escalation] = (),
    ) -> None:
        self._configured = configured
        self._routes = routes
        self.escalations = escalations
        self.addresses = {name: settings.address for name, settings in configured.items()}
        self.pagers = {name for name, settings in configured.items() if settings.traits.reader == "pager"}
        self.taking_acknowledgements = set(self.pagers)
        """The destinations in which people acknowledge pages. The engine adds those with a pager behind Apprise.

        These are not among the ``pagers``, which get only events, because a chat may share the destination.
        """
        self.alertmanagers = {name for name, settings in configured.items() if settings.kind == "alertmanager"}

        self._first_name_by_address: dict[str, str] = {}
        self.aliases: dict[str, str] = {}
        """Maps each name to the one under which its address is notified."""
        self.fallbacks: dict[str, Destination] = {}
        """For each destination that has a fallback, the settings of the first of its names that configures one."""
        self.with_api_key: dict[str, Destination] = {}
        """For each destination that has a key for PagerDuty's API, the settings of the first of its names with one."""
        for name, settings in configured.items():
            first_name = self._first_name_by_address.setdefault(settings.address, name)
            self.aliases[name] = first_name
            if settings.fallback:
                self.fallbacks.setdefault(first_name, settings)
            if settings.has_api_key:
                self.with_api_key.setdefault(first_name, settings)

        named_by_routes = {name for route in routes for name in route.to}
        named_by_escalations = {name for escalation in escalations for name in escalation.to}
        of_teams = {name for name, settings in configured.items() if settings.team}
        with_hours = {self.aliases[name] for route in routes if route.ticket_hours for name in route.to}
        self._only_for_escalations = named_by_escalations - named_by_routes
        self._of_teams_without_route = of_teams - named_by_routes - {LOG_NAME}
        self._of_teams = of_teams
        self._with_ticket_hours = with_hours - {LOG_NAME}

    @classmethod
    def from_config(
        cls, destinations: Iterable[Destination], routes: Sequence[Route] = (), escalations: Sequence[Escalation] = ()
    ) -> Routes:
        """Build the table from the configured destinations, routes and escalations."""
        return cls(destinations_by_name(destinations), routes, escalations)

    @classmethod
    def everywhere(cls, names: Iterable[str]) -> Routes:
        """Build a table that sends pages to every destination and tickets only to the log."""
        # A webhook accepts only pages by default. The name stands in for its URL, so that each has its own address.
        return cls(
            {
                name: Destination.model_construct(kind="log" if name == LOG_NAME else "webhook", url=name)
                for name in names
            }
        )

    def name_for(self, name: str, address: str) -> str | None:
        """Return the current name of the destination to which a stored message went, or None if it no longer exists.

        ``name`` and ``address`` are those stored with the message. The configuration may have changed since.
        """
        if address in self._first_name_by_address:
            return self._first_name_by_address[address]
        # A message without an address is still waiting, and goes to whatever its name stands for now.
        if not address:
            return self.aliases.get(name)
        # An address is two hashes of the destination's settings, joined by a slash. The second ignores the folders of
        # the destination's files, so it still matches if they have moved, as in a restore from a backup.
        _, _, second_hash = address.partition("/")
        if self.addresses.get(name, "").endswith(second_hash):
            return self.aliases.get(name)
        return None

    def destinations_for(
        self,
        incident: Incident,
        severity: NotifiedSeverity,
        affected: AffectedService | None = None,
        broken: Collection[str] = (),
    ) -> tuple[str, ...]:
        """Return the destinations of one ``affected`` service, or of a whole incident, in the configured order.

        ``broken`` names the destinations that are known to accept no pages. It matters only for an incident about
        a broken destination.
        """
        if incident.finding == "monitoring_blind" and _is_internal_problem_of_one_service(incident):
            # Whoever would be paged for this service must know that no page can come.
            for_ticket = self._routed(incident, "ticket", affected)
            for_outage = self._routed(_as_outage(incident), "page", affected)
            names = [name for name in self._configured if name in for_ticket or name in for_outage]
        elif incident.finding == "monitoring_blind":
            names = self._without_idle_teams(list(self._configured), severity)
        else:
            names = self._routed(incident, severity, affected)
        destinations = self._without_aliases(names)
        if incident.is_about_delivery:
            return self._avoiding(incident.scope.destination, broken, destinations, severity)
        return destinations

    def _routed(self, incident: Incident, severity: NotifiedSeverity, affected: AffectedService | None) -> list[str]:
        """Return the names that accept the severity and that the routes choose. Several may share an address."""
        names = self._without_idle_teams(self.accepting(severity), severity)
        routed = self._chosen_by_routes(names, incident, severity, affected)
        if _is_internal_problem_of_one_service(incident):
            # Every team has a route for internal problems. But this problem concerns only the team that would
            # get the service's outages, so the other teams are left out. Destinations without a team stay. If those
            # outages would reach nothing but the log, no team is left out.
            for_outage = self._chosen_by_routes(names, _as_outage(incident), severity, affected)
            if any(name != LOG_NAME for name in for_outage):
                return [name for name in routed if name in for_outage or name not in self._of_teams]
        return routed

    def _without_aliases(self, names: list[str]) -> tuple[str, ...]:
        """Return each destination once, under the first name of its address."""
        return tuple(dict.fromkeys(self.aliases[name] for name in names))

    def _avoiding(
        self, failing: str, also_broken: Collection[str], destinations: tuple[str, ...], severity: NotifiedSeverity
    ) -> tuple[str, ...]:
        """Return the destinations for the news that ``failing`` is broken. ``failing`` itself is left out."""
        broken = {self.aliases.get(name) for name in (failing, *also_broken)}
        recipients = set(destinations) - {LOG_NAME}
        pages_only_broken = severity == "page" and bool(recipients) and recipients <= broken
        if pages_only_broken:
            # For example, the only team's only destination is broken. Somebody else must learn that it gets no pages.
            working = [name for name in self.accepting("page") if self.aliases[name] not in broken]
            working = self._without_idle_teams(working, "page")
            destinations += self._without_aliases(self._for_page_without_route(working))
        return tuple(name for name in dict.fromkeys(destinations) if name != self.aliases.get(failing))

    def _without_idle_teams(self, names: list[str], severity: NotifiedSeverity) -> list[str]:
        """Leave out the *idle* team destinations, those that no route names, unless a page would reach only the log."""
        others = [name for name in names if name not in self._of_teams_without_route]
        reaches_somebody = any(name != LOG_NAME for name in others)
        return others if reaches_somebody or severity == "ticket" else names

    def _chosen_by_routes(
        self, names: list[str], incident: Incident, severity: NotifiedSeverity, affected: AffectedService | None
    ) -> list[str]:
        """Return those of the ``names`` to which the routes send the incident. The log is always kept."""
        if not self._routes:
            return names
        # A route whose destinations accept only tickets is no route for a page, which would otherwise reach nobody.
        usable = [route for route in self._routes if any(name in names for name in route.to)]
        routes = [route for route in usable if _takes(route, incident, severity)]
        resources = _further_resources(incident, affected)
        # If api/acme and api/globex fail, the enclosing scope is the service api, and each tenant has a single scope.
        # ``for_all`` are the routes that match the enclosing scope. ``for_each`` has a list of routes for each single
        # one.
        enclosing_scope, *single_scopes = _scopes(incident, affected)
        for_all = [route for route in routes if _matches(route, enclosing_scope, resources)]
        for_each = [[route for route in routes if _matches(route, scope, resources)] for scope in single_scopes]
        routed = {name for matching in (for_all, *for_each) for route in matching for name in route.to}
        # If one failing tenant has a route and another has none, the page also goes where a page without a route goes.
        # A ticket without a route goes only to the log.
        has_each_a_route = bool(for_all) or (bool(for_each) and all(for_each))
        if severity == "page" and not has_each_a_route:
            routed.update(self._for_page_without_route(names))
        return [name for name in names if name in routed or name == LOG_NAME]

    def _for_page_without_route(self, names: list[str]) -> list[str]:
        """Return all ``names`` except those that only escalations name, unless nobody else would get the page."""
        first_in_line = set(names) - self._only_for_escalations - {LOG_NAME}
        if not first_in_line:
            return names
        return [name for name in names if name in first_in_line or name == LOG_NAME]

    def ticket_hours(self, name: str, incident: Incident, affected: AffectedService | None) -> list[str]:
        """Return the ``ticket_hours`` of each route that takes this ticket to a destination.

        An empty list means that the ticket may be sent at any time.
        """
        if name not in self._with_ticket_hours or not _can_wait(incident):
            return []
        # A route may refer to this destination by any of the names that share its address.
        own_names = {alias for alias in self.accepting("ticket") if self.aliases[alias] == name}
        hours = []
        for route in self._routes:
            if own_names.isdisjoint(route.to) or not _takes(route, incident, "ticket"):
                continue
            resources = _further_resources(incident, affected)
            if not any(_matches(route, scope, resources) for scope in _scopes(incident, affected)):
                continue
            if not route.ticket_hours:
                return []  # this route delivers it at any time
            hours.append(route.ticket_hours)
        return hours

    def accepting(self, severity: NotifiedSeverity) -> list[str]:
        """Return all names of the destinations that accept a severity."""
        return [name for name, settings in self._configured.items() if severity in settings.accepted_severities]


def _is_internal_problem_of_one_service(incident: Incident) -> bool:
    """Return whether fivenines has a problem with watching one service, such as counters that it cannot read."""
    return incident.internal_problem is not None and bool(incident.scope.service)


def _as_outage(problem: Incident) -> Incident:
    """Return a problem with one service's counters in the form in which that service's outages are routed."""
    return replace(problem, category="availability", scope=Scope(service=problem.scope.service))


def _can_wait(incident: Incident) -> bool:
    """Return whether a ticket may wait for a team's hours."""
    if incident.finding == "monitoring_blind":
        return False
    if incident.finding == "service_idle":
        return True
    # An outage that was over before its results arrived is closed already. It is announced at once, or never.
    if incident.reason == LEARNED_LATE:
        return False
    return incident.internal_problem is None or incident.internal_problem in _PROBLEMS_THAT_CAN_WAIT


def _takes(route: Route, incident: Incident, severity: NotifiedSeverity) -> bool:
    """Return whether a route is for this severity and category."""
    if route.severities and severity not in route.severities:
        return False
    # A fire drill (``is_test``) must reach the same people as a real page, so it takes the category of an outage.
    category = "availability" if incident.is_test else incident.category
    return not route.categories or category in route.categories


def _matches(route: Route, scope: Scope, further_resources: Collection[str]) -> bool:
    """Return whether a failure's scope, such as ``{"service": "shop", "zone": "az1"}``, meets a route's conditions."""
    for key, values in route.scope.items():
        if key not in scope:
            return False
        # Under ``service``, a route may name a part such as api/acme, which is a scope's ``resource``.
        names_part = key == "service" and scope.resource in values
        if "*" not in values and scope[key] not in values and not names_part:
            return False
    # Despite its name, ``route.tables`` lists services as well as database tables, and the members of ``route.groups``.
    is_for_all = not route.tables and not route.groups
    return is_for_all or _names_any(route.tables, [scope.resource, *further_resources])


def concerns(escalation: Escalation, incident: Incident, affected: AffectedService | None) -> bool:
    """Return whether an escalation is for ``affected``, or else for the whole incident."""
    is_for_all = not escalation.services and not escalation.groups
    resources = [scope.resource for scope in _scopes(incident, affected)]
    return is_for_all or _names_any(escalation.services, [*resources, *_further_resources(incident, affected)])


def _names_any(names: Sequence[str], resources: Collection[str]) -> bool:
    """Return whether one of the resources, or its service, is named."""
    # The part shop/checkout belongs to the service shop.
    return any(resource in names or owner_of(resource) in names for resource in resources)


def _further_resources(incident: Incident, affected: AffectedService | None) -> Collection[str]:
    """Return the resources that a route may match besides the one in the scope.

    An incident that is routed as a whole, such as a zone's outage, matches by everything that it affects. A service
    that is routed by itself has no further resources.
    """
    return () if affected else incident.blast_radius.resources


def _scopes(incident: Incident, affected: AffectedService | None) -> list[Scope]:
    """Return the scope that encloses all of a service's failures, followed by the scope of each failing check or part.

    An incident that is routed as a whole has only its own scope. A scope that names a service but no resource gets the
    service's name as its resource too, so that routes can match either key.
    """
    if affected is None:
        return [with_service_as_resource(incident.scope)]
    scopes = [affected.scope, *affected.failure_scopes]
    return [with_service_as_resource(scope.within(service=affected.service)) for scope in scopes]
