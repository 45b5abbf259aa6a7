"""Choose the destinations for an incident: by route, by fallback after failed delivery, and by escalation (pure).

Fallback and escalation copy an existing page to further destinations. A copy keeps the page's incident, kind and
number, so the outbox table drops it if it is made twice, even after a crash. A destination added this way also gets the
page's updates and its resolve.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace

from cfa.config.destinations import LOG_NAME, Destination, Escalation, NotifiedSeverity, Route, destinations_by_name
from cfa.incidents.incident import Incident, with_table_alias
from cfa.incidents.notification import Notification, PendingNotification
from fivenines_core.model.subject import owner_of

REPEATING_KINDS = ("alertmanager", "pagerduty")


class Routes:
    """The routing table that maps an incident to the names of its destinations.

    * The log gets everything.
    * Without routes, a destination gets every incident of a severity that it accepts.
    * With routes, it gets only those that a route sends to it.
    * A page that matches no route goes to all destinations that accept pages, so that it is not lost.
    * If no canary reports (``monitoring_blind``), all destinations are notified, because outages would go unnoticed.
    """

    def __init__(
        self,
        severities: dict[str, frozenset[NotifiedSeverity]],
        routes: Sequence[Route] = (),
        repeating: Collection[str] = (),
    ) -> None:
        self.repeating = frozenset(repeating)
        """The destinations that repeat unacknowledged pages by themselves."""
        self._severities = severities
        self._routes = tuple(routes)

    @classmethod
    def from_config(cls, destinations: Iterable[Destination], routes: Sequence[Route] = ()) -> "Routes":
        """Build the table from the configured destinations and routes."""
        by_name = destinations_by_name(destinations)
        repeating = [name for name, destination in by_name.items() if destination.kind in REPEATING_KINDS]
        return cls({name: destination.accepted_severities for name, destination in by_name.items()}, routes, repeating)

    @classmethod
    def everywhere(cls, names: Iterable[str]) -> "Routes":
        """Build a table that sends pages to every destination and tickets only to the log."""
        both: frozenset[NotifiedSeverity] = frozenset({"page", "ticket"})
        pages: frozenset[NotifiedSeverity] = frozenset({"page"})
        return cls({name: both if name == LOG_NAME else pages for name in names})

    @property
    def names(self) -> tuple[str, ...]:
        """The names of all destinations, the log first."""
        return tuple(self._severities)

    def destinations_for(self, incident: Incident, severity: NotifiedSeverity) -> tuple[str, ...]:
        """Return the destinations to notify of an incident, in the order of the configuration."""
        if incident.finding == "monitoring_blind":
            return self.names
        accepting = [name for name, severities in self._severities.items() if severity in severities]
        if not self._routes:
            return tuple(accepting)
        chosen = {LOG_NAME}
        for scope, tables in _subjects(incident):
            matching = [route for route in self._routes if _matches(route, incident, severity, scope, tables)]
            if not matching and severity == "page":
                return tuple(accepting)
            chosen |= {name for route in matching for name in route.to}
        return tuple(name for name in accepting if name in chosen)


def _subjects(incident: Incident) -> list[tuple[Mapping[str, str], tuple[str, ...]]]:
    """Return the scopes to route by, each with its tables. Every service of an incident is routed by itself."""
    if not incident.affected:
        return [(incident.scope, incident.blast_radius.tables)]
    due = [part for part in incident.affected if part.was_due]
    failing = [part for part in due if part.state != "recovered"]
    return [({**incident.scope, "service": part.service, **part.scope}, ()) for part in failing or due]


def _matches(
    route: Route, incident: Incident, severity: NotifiedSeverity, scope: Mapping[str, str], more_tables: Iterable[str]
) -> bool:
    if route.severities and severity not in route.severities:
        return False
    category = "availability" if incident.is_test else incident.category  # route a fire drill like a real page
    if route.categories and category not in route.categories:
        return False
    scope = with_table_alias(scope)
    for key, values in route.scope.items():
        if key not in scope or ("*" not in values and scope[key] not in values):
            return False
    tables = {scope.get("table", ""), *more_tables}
    services = {owner_of(table) for table in tables}  # the table shop/checkout belongs to the service shop
    return not route.tables or bool((tables | services) & set(route.tables))


def fallback_notifications(
    waiting: Iterable[PendingNotification], configured: Mapping[str, Destination], rejected: Collection[int], now: float
) -> list[Notification]:
    """Return copies of undelivered pages for their fallback destinations.

    ``rejected`` holds the outbox numbers of permanently rejected pages, which fall back at once.
    """
    fallbacks = []
    for pending in waiting:
        destination = configured.get(pending.notification.destination)
        if destination is None or destination.fallback is None or not pending.attempts:
            continue
        late = now - pending.created_at >= destination.fallback_after_seconds
        if late or pending.attempts >= destination.fallback_after_attempts or pending.number in rejected:
            reason = (
                f"{pending.notification.reason} (second route: {pending.notification.destination} has not taken it)"
            )
            fallbacks.append(replace(pending.notification, destination=destination.fallback, reason=reason))
    return fallbacks


def escalation_notifications(
    open_pages: Iterable[tuple[Incident, Notification]], steps: Sequence[Escalation], now: float
) -> list[Notification]:
    """Return copies of overdue, unacknowledged pages for the escalation destinations. The outbox drops duplicates."""
    escalations = []
    for incident, trigger in open_pages:
        since = incident.paged_at
        is_handled = incident.acknowledged_at is not None or incident.muted_by or incident.folded_into
        if since is None or is_handled or incident.category in ("monitoring", "fire_drill"):
            continue
        for step in steps:
            if now - since >= step.after_seconds:
                reason = f"not acknowledged within {step.after_seconds:g} s"
                escalations += [
                    replace(trigger, incident=incident, destination=name, reason=reason) for name in step.to
                ]
    return escalations
