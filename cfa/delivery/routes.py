"""Whom an incident concerns: who is told first, who when they do not take it, and who when nobody acknowledges (pure).

The second and the third only add destinations to what the judgement has planned, under the same identity ``(incident, notify, n)``,
so that doing it twice, or after a crash, adds nothing. Whoever is told so hears of updates and of the end as well.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace

from cfa.config.destinations import LOG_NAME, Destination, Escalation, Route, Told, named
from cfa.incidents.incident import Incident, both_spellings
from cfa.incidents.notification import Notification, Pending


class Routes:
    """The configured destinations and routes.

    The log is told of everything, and everybody that the monitoring is blind: no page can come then. Without routes, a destination is told of every incident of a severity that it wants. With
    routes, of those that a route sends to it; a page that no route knows goes to everybody who wants pages, so that a hole
    in the routes loses none.
    """

    def __init__(self, wants: dict[str, frozenset[Told]], routes: Sequence[Route] = ()) -> None:
        self._wants = wants
        self._routes = tuple(routes)

    @classmethod
    def of(cls, destinations: Iterable[Destination], routes: Sequence[Route] = ()) -> "Routes":
        """As configured."""
        return cls({name: one.wants for name, one in named(destinations).items()}, routes)

    @classmethod
    def everywhere(cls, names: Iterable[str]) -> "Routes":
        """Every page to everybody, tickets to the log alone."""
        both: frozenset[Told] = frozenset({"page", "ticket"})
        pages: frozenset[Told] = frozenset({"page"})
        return cls({name: both if name == LOG_NAME else pages for name in names})

    @property
    def names(self) -> tuple[str, ...]:
        """All destinations, the log first."""
        return tuple(self._wants)

    def to(self, incident: Incident, severity: Told) -> tuple[str, ...]:
        """Whom to tell, in the order of the configuration."""
        if incident.finding == "monitoring_blind":
            return self.names
        willing = [name for name, wants in self._wants.items() if severity in wants]
        if not self._routes:
            return tuple(willing)
        fitting = [route for route in self._routes if _fits(route, incident, severity)]
        if not fitting and severity == "page":
            return tuple(willing)
        chosen = {name for route in fitting for name in route.to} | {LOG_NAME}
        return tuple(name for name in willing if name in chosen)


def _fits(route: Route, incident: Incident, severity: Told) -> bool:
    if route.severities and severity not in route.severities:
        return False
    category = "availability" if incident.is_test else incident.category  # a fire drill goes the way of a real page
    if route.categories and category not in route.categories:
        return False
    scope = both_spellings(incident.scope)
    for part, values in route.scope.items():
        if part not in scope or ("*" not in values and scope[part] not in values):
            return False
    tables = {scope.get("table", ""), *incident.blast_radius.tables}
    services = {table.partition("/")[0] for table in tables}  # shop/checkout is shop's
    return not route.tables or bool((tables | services) & set(route.tables))


def rescued(
    waiting: Iterable[Pending], configured: Mapping[str, Destination], hopeless: Collection[int], now: float
) -> list[Notification]:
    """The pages that the fallback of their destination is to be told of. ``hopeless``: numbers that were refused for good."""
    found = []
    for one in waiting:
        place = configured.get(one.notification.destination)
        if place is None or place.fallback is None or not one.attempts:
            continue
        late = now - one.created_at >= place.fallback_after_seconds
        if late or one.attempts >= place.fallback_after_attempts or one.number in hopeless:
            reason = f"{one.notification.reason} (second route: {one.notification.destination} has not taken it)"
            found.append(replace(one.notification, destination=place.fallback, reason=reason))
    return found


def escalated(
    open_pages: Iterable[tuple[Incident, Notification]], steps: Sequence[Escalation], now: float
) -> list[Notification]:
    """The pages that nobody has acknowledged in time, for whom the steps name. Whoever was told before is not told again."""
    found = []
    for incident, trigger in open_pages:
        since = incident.paged_at
        answered = incident.acknowledged_at is not None or incident.muted_by or incident.folded_into
        if since is None or answered or incident.category in ("monitoring", "fire_drill"):
            continue
        for step in steps:
            if now - since >= step.after_seconds:
                reason = f"not acknowledged within {step.after_seconds:g} s"
                found += [replace(trigger, incident=incident, destination=name, reason=reason) for name in step.to]
    return found
