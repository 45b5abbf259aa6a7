"""Expand the shorthand sections ``defaults``, ``services``, ``teams``, ``notify`` and ``report`` (pure).

The derived settings go into the sections ``canary``, ``collector`` and ``cfa`` (the alarm engine). This runs on the
file's raw values, before they are validated. Values that the user sets explicitly in those sections take precedence,
except over the alert settings, ``defaults.objective`` and ``time_zone``.
"""

import json
from collections.abc import Iterator, Sequence
from typing import Annotated, Any

from pydantic import Field, ValidationError

from canary.config import CanaryConfig
from cfa.config.destinations import Destination, destinations_by_name
from fivenines.config.defaults import Defaults
from fivenines.config.discover import KubernetesEntry, owners_of_discovered
from fivenines.config.misfits import nearest_name
from fivenines.config.notify import Notices
from fivenines.config.report import Reports
from fivenines.config.services import OWN_MACHINE_SETTINGS, Services, expand_services
from fivenines.config.teams import Teams, routes_to
from fivenines_core.io.yaml_node import KeyPath
from fivenines_core.model.name_lists import split_names
from fivenines_core.model.settings import Frozen, Holds, NeededBy
from fivenines_core.model.time_zones import TimeZone


class Watched(Frozen):
    """The services to monitor and the people to notify (docs/guide/services.md)."""

    services: Annotated[Services, NeededBy.INVENTORY] = Field(
        {},
        description="The services to monitor, by name. Each has either its URLs, or settings such as checks and "
        "an objective.",
    )
    defaults: Annotated[Defaults, NeededBy.INVENTORY] = Field(
        Defaults(), description="The settings that apply to every service that does not set its own."
    )
    notify: Notices = Field(
        (), description="The destinations for pages (urgent notifications) and tickets (notifications that can wait)."
    )
    teams: Teams = Field({}, description="The teams by name, each with its destinations, escalation and hours.")
    report: Annotated[Reports | None, NeededBy.ENGINE] = Field(
        None, description="A scheduled report, or a list of them. If unset, reports are made only on demand."
    )
    time_zone: Annotated[TimeZone, Holds.PUBLIC] = Field(
        "UTC",
        description="The IANA time zone, such as Europe/Berlin, in which times are shown and in which reports, fire "
        "drills and maintenance are scheduled.",
    )

    @property
    def service_teams(self) -> dict[str, str | None]:
        """The team of each service, or None if it has none."""
        return {name: service.team or self.defaults.team for name, service in self.services.items()}


def team_problems(watched: Watched, entries: Sequence[KubernetesEntry] = ()) -> Iterator[tuple[KeyPath, str]]:
    """Yield the place and the message for each reference to a team that does not exist or cannot serve there."""
    references: dict[KeyPath, str | None] = {("defaults", "team"): watched.defaults.team}
    references |= {("services", name, "team"): service.team for name, service in watched.services.items()}
    for index, entry in enumerate(entries):
        references["discover", "kubernetes", index, "team"] = entry.team
        references |= {("discover", "kubernetes", index, "teams", n): team for n, team in enumerate(entry.teams)}
    for index, report in enumerate(watched.report if isinstance(watched.report, tuple) else [watched.report]):
        references["report", index, "team"] = report.team if report else None
        if report and report.team and report.services:
            yield ("report", index, "team"), "a report takes either team or services; remove one of them"
    for name, team in watched.teams.items():
        for index, step in enumerate(team.escalate):
            references |= {("teams", name, "escalate", index, "to", n): to for n, to in enumerate(step.to)}
    owners = {*watched.service_teams.values(), *owners_of_discovered(entries, watched.defaults.team)}
    for place, named in references.items():
        if named is not None and (problem := _reference_problem(watched, owners, place, named)):
            yield place, problem


def _reference_problem(watched: Watched, owners: set[str | None], place: KeyPath, name: str) -> str | None:
    """Say why the team ``name`` cannot be named at ``place``, or return None. The ``owners`` may have services."""
    if name not in watched.teams:
        if len(split_names(name)) > 1:
            return f"only one team can be named here, not '{name}'"
        return f"there is no team '{name}'{nearest_name(name, watched.teams) or '; add it to teams'}"
    match place:
        case ("report", *_) if name not in owners:
            return f"the team '{name}' owns no service; give it one, or remove team to report on all"
        case ("teams", escalating_team, *_) if escalating_team == name:
            return "this team has the page already; name another team, or set remind to repeat pages"
        case ("teams", *_) if not any(each.destination.pages_someone for each in watched.teams[name].notify):
            return f"the team '{name}' has no destination for pages; add one to its notify"
    return None


def expand_shorthand(values: dict[str, Any]) -> dict[str, Any]:
    """Return the file's values merged with the settings derived from its shorthand sections."""
    shorthand = {key: values[key] for key in Watched.model_fields if key in values}
    try:
        watched = Watched.model_validate_json(json.dumps(shorthand, default=str))
    except ValidationError:
        return values  # the caller's validation reports it, with the file's other errors
    settings = expand_services(watched.services, watched.defaults, _explicit_names(values.get("canary")))
    discovers = bool(values.get("discover"))
    if watched.services or discovers:
        settings = merge_settings(settings, OWN_MACHINE_SETTINGS)
    routing = _build_routes(watched, discovers=discovers)
    settings = merge_settings({"cfa": routing | _cadences(watched, values.get("canary"))}, settings)
    if isinstance(watched.report, tuple):
        reports = [entry.settings(watched.service_teams) for entry in watched.report]
        settings = merge_settings({"cfa": {"reports": reports}}, settings)
    elif watched.report is not None:
        settings = merge_settings({"cfa": {"report": watched.report.settings(watched.service_teams)}}, settings)
        if isinstance(cfa := values.get("cfa"), dict) and not cfa.get("report"):
            # An explicit ``cfa.report: null``, as in the annotated example file, would otherwise win over the
            # shorthand.
            values = values | {"cfa": cfa | {"report": {}}}
    expanded: dict[str, Any] = _override(merge_settings(values, settings), _alert_settings(watched))
    return expanded


def values_for_services(values: dict[str, Any]) -> dict[str, Any]:
    """Return those of a file's values from which the settings of services are derived. None of them reads a file."""
    needed = {key: values[key] for key in (*Watched.model_fields, "canary", "discover") if key in values}
    cfa = values.get("cfa", {})
    return needed | {"cfa": {key: cfa[key] for key in cfa if key not in ("objectives", "burn_rate_rules")}}


def _alert_settings(watched: Watched) -> dict[str, Any]:
    """Return ``cfa.alerts``, the default objective and the time zone.

    These replace what the ``cfa`` section says. Users copy the annotated example file, which spells out every default
    there, and those defaults would otherwise override their shorthand.
    """
    by_service = _without_empty({name: service.alert_settings for name, service in watched.services.items()})
    titles = {name: team.title or name for name, team in watched.teams.items()}
    for name, team in watched.service_teams.items():
        if team in titles:
            # The owner is the first that is set of: the service's owner, its team, the default owner, the default team.
            # The service's own ``owner`` is in ``by_service`` already, and wins in the merge below.
            has_own_team = bool(watched.services[name].team)
            owner = titles[team] if has_own_team else (watched.defaults.owner or titles[team])
            by_service[name] = {"team": team, "owner": owner} | by_service.get(name, {})
    alerts = _without_empty({"default": watched.defaults.alert_settings, "services": by_service, "teams": titles})
    objectives = _without_empty({"default": watched.defaults.objective})
    time_zone = None if watched.time_zone == "UTC" else watched.time_zone
    return _without_empty({"cfa": _without_empty({"alerts": alerts, "objectives": objectives, "time_zone": time_zone})})


def _override(values: Any, overrides: Any) -> Any:
    """Replace values recursively. A malformed section is left as it is, for validation to report."""
    if not isinstance(overrides, dict):
        return overrides
    if not isinstance(values, dict):
        return values
    return values | {key: _override(values.get(key, {}), value) for key, value in overrides.items()}


def _without_empty(settings: dict[str, Any]) -> dict[str, Any]:
    return {key: value for key, value in settings.items() if value}


def _cadences(watched: Watched, canary: Any) -> dict[str, Any]:
    """Return ``cfa.services``: the shortest probe interval of each service, in seconds.

    With it, the alarm engine can list a service before its first result arrives, and notice when results are overdue.
    """
    default_cadence = canary.get("cadence_seconds") if isinstance(canary, dict) else None
    if not isinstance(default_cadence, int | float):
        default_cadence = CanaryConfig.model_fields["cadence_seconds"].default
    cadences = {}
    for name, service in watched.services.items():
        inherited = service.every or watched.defaults.every or default_cadence
        intervals = (check.cadence_seconds or inherited for check in service.all_checks)
        cadences[name] = min(intervals, default=default_cadence)
    return {"services": cadences} if cadences else {}


def _build_routes(watched: Watched, *, discovers: bool) -> dict[str, Any]:
    """Return the alarm engine's notification destinations and routes.

    Destinations in the top-level ``notify`` get all incidents. Those in a service's ``notify`` get only the incidents
    of that service.
    """
    global_destinations = [notice.destination for notice in watched.notify]
    by_service = {
        name: [notice.destination for notice in definition.notify]
        for name, definition in watched.services.items()
        if definition.notify
    }
    if not by_service and not watched.teams:
        return {"destinations": _dump_destinations(global_destinations)} if global_destinations else {}
    destinations = list(_with_names(global_destinations))
    routes: list[dict[str, Any]] = []
    if watched.teams:
        # If none of these destinations pages a person, this route takes only tickets. A page about a service without a
        # team then has no route, and goes to other destinations.
        routes = routes_to(destinations)
    elif destinations:
        routes = [{"to": [destination.name for destination in destinations]}]
    for service, service_destinations in by_service.items():
        named_destinations = list(_with_names(service_destinations, f"{service}-"))
        destinations += named_destinations
        routes.append(
            {
                "tables": watched.services[service].tables(service),
                "to": [destination.name for destination in named_destinations],
            }
        )
    own = {"destinations": _dump_destinations(destinations), "routes": routes}
    return dict(merge_settings(own, _expand_teams(watched, discovers=discovers)))


def _expand_teams(watched: Watched, *, discovers: bool) -> dict[str, Any]:
    """Return the destinations of all teams, and the routes and escalations of those that own services."""
    by_team = {
        name: list(_with_names([notice.destination for notice in team.notify], f"team-{name}-"))
        for name, team in watched.teams.items()
    }
    cfa: dict[str, list[dict[str, Any]]] = {"destinations": [], "routes": [], "escalations": []}
    for name, team in watched.teams.items():
        cfa["destinations"] += [each | {"team": name} for each in _dump_destinations(by_team[name])]
        if services := [service for service, owner in watched.service_teams.items() if owner == name]:
            cfa["routes"] += team.routes(services, by_team[name])
            cfa["escalations"] += team.escalations(services, by_team)
        elif discovers and not watched.services:  # somebody must hear why nothing is discovered
            cfa["routes"] += team.routes([], by_team[name])
    return _without_empty(cfa)


def _with_names(destinations: list[Destination], prefix: str = "") -> Iterator[Destination]:
    """Yield each destination with a name that a route can refer to."""
    for name, destination in destinations_by_name(destinations).items():
        # This skips the default log, which ``destinations_by_name`` adds. A configured log keeps its fixed name.
        if destination in destinations:
            yield destination.model_copy(
                update={"name": destination.name or (name if destination.kind == "log" else prefix + name)}
            )


def _dump_destinations(destinations: list[Destination]) -> list[dict[str, Any]]:
    return [destination.model_dump(mode="json") for destination in destinations]


def merge_settings(explicit: Any, derived: Any) -> Any:
    """Merge recursively: lists of mappings are concatenated, and otherwise the explicit value wins."""
    if isinstance(explicit, dict) and isinstance(derived, dict):
        shared = {key: merge_settings(value, derived[key]) for key, value in explicit.items() if key in derived}
        return derived | explicit | shared
    if isinstance(explicit, list) and isinstance(derived, list) and all(isinstance(entry, dict) for entry in derived):
        return explicit + derived
    return explicit


def _explicit_names(canary: Any) -> set[str]:
    """Return the names of the endpoints and checks that the ``canary`` section lists explicitly."""
    entries = [canary.get(key) for key in ("endpoints", "checks")] if isinstance(canary, dict) else []
    return {
        str(entry.get("name"))
        for section in entries
        if isinstance(section, list)
        for entry in section
        if isinstance(entry, dict)
    }
