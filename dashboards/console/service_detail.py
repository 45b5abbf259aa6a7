"""Arrange a service's checks, locations and resources for its page, and explain a missed objective (pure).

In the API, ``service.parts`` is wider than the glossary's *parts*. It lists every component that has counts of its own:
checks, zones, addresses, and resources, which are a database's tables or a service's tenants and routes.
"""

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass

from dashboards.console import overview, sources, wording
from dashboards.console.locations import few
from dashboards.console.matrix import MARKS, Tile, verdict_of
from fivenines_core.model.budget_window import window_adjective
from fivenines_core.model.formatting import join_names, plural, roughly
from fivenines_core.model.resources import without_owner
from fivenines_core.wire.api_history import Series
from fivenines_core.wire.api_services import Check, CheckResult, ServiceComponent, ServiceDetail
from fivenines_core.wire.api_status import WindowCounts
from fivenines_core.wire.by_location import ByLocation
from fivenines_core.wire.traffic import UNSPLIT

COUNTED_BY = {"canary": "Probes", "server": "Servers", "customer": "Clients"}
SOURCES = {"canary": "checks", "server": "servers", "customer": "clients"}
"""Who has counted, as named within a part's label. ``COUNTED_BY`` has the headings of columns."""
LOCATION_COLUMNS_MAX = 4
"""With more locations, a check's tiles wrap instead of forming a table."""
RESOURCES_MAX = 8


@dataclass(frozen=True, slots=True)
class CheckRow:
    """One check with its schedule, and a tile for its latest result from each location."""

    name: str
    schedule: str
    tiles: tuple[Tile, ...]


def check_locations(service: ServiceDetail) -> list[str]:
    """Return the locations that are to run any of the service's checks, or have a current result of one."""
    names = {name for check in service.checks for name in check.locations or ()}
    results = (result for check in service.checks for result in check.results)
    # If the alarm engine names no locations for the checks, even those with an outdated result are shown.
    return sorted(names | {result.location for result in results if not names or result.state != "unknown"})


def check_rows(service: ServiceDetail, now: float) -> list[CheckRow]:
    """Return the checks, failing ones first, with tiles in the order of :func:`check_locations`."""
    locations = check_locations(service)
    rows = []
    for check in sorted(service.checks, key=lambda check: all(result.state != "failing" for result in check.results)):
        results = {result.location: result for result in check.results}
        schedule = f"every {wording.seconds(check.interval_seconds)}, timeout {wording.seconds(check.timeout_seconds)}"
        tiles = tuple(_check_tile(service, check, location, results.get(location), now) for location in locations)
        rows.append(CheckRow(check.id, schedule, tiles))
    return rows


def worst_tiles_first(locations: list[str], row: CheckRow) -> list[tuple[str, Tile]]:
    """Pair the locations that run a check with their tiles: failing ones first, then those without data."""
    pairs = [(name, tile) for name, tile in zip(locations, row.tiles, strict=True) if tile.verdict != "unassigned"]
    return sorted(pairs, key=lambda pair: ("breach", "unobserved", "ok").index(pair[1].verdict))


def _check_tile(service: ServiceDetail, check: Check, location: str, result: CheckResult | None, now: float) -> Tile:
    is_assigned = check.locations is None or location in check.locations
    has_current_result = result is not None and result.state != "unknown"
    if not is_assigned and not has_current_result:
        return Tile("unassigned", "", "not run", "", "this location does not run the check")
    if result is None:
        return Tile("unobserved", MARKS["unobserved"], "no data", "", "no result from this location")
    title = f"latest result {wording.duration(now - (result.at or now))} ago"
    if result.state == "failing":
        return Tile("breach", MARKS["breach"], "failing", "", title)
    if result.state != "ok":
        return Tile("unobserved", MARKS["unobserved"], "no data", "", title)
    cells = (cell for cell in service.matrix if (cell.zone, cell.check) == (result.location, check.id))
    median = next((cell.latency_ms_p50 for cell in cells if cell.latency_ms_p50 is not None), None)
    return Tile("ok", MARKS["ok"], "healthy", "" if median is None else wording.milliseconds(median), title)


def caveats(service: ServiceDetail) -> list[str]:
    """Say what the service's state leaves out: unreadable sources, and recent failures although it is "Healthy"."""
    sentences = sources.unreadable(service)
    # A note is an incident that does not change the service's state, such as one about an expiring certificate.
    looks_healthy = service.state == "ok" and all(each.is_note for each in service.incidents)
    if looks_healthy and (failures := _recent_failures(service)):
        sentences.append(failures)
    return sentences


def caveats_of_all(services: Iterable[ServiceDetail]) -> list[str]:
    """Return the :func:`caveats` of several services, each with the name of its service."""
    return [f"{service.label}: {sentence}." for service in services for sentence in caveats(service)]


def _recent_failures(service: ServiceDetail) -> str:
    if of_requests := sources.pending(service):
        return of_requests
    if service.checks:
        failing = {each.location for check in service.checks for each in check.results if each.state == "failing"}
        return f"The latest probe from {few(sorted(failing))} failed" if failing else ""
    has_red_tile = any(verdict_of(cell) == "breach" for cell in service.zones or service.matrix)
    return "Some probes failed in the last minute" if has_red_tile else ""


def certificates(service: ServiceDetail, now: float, zone: str) -> list[str]:
    """Say when the service's certificates expire, soonest first. If there are several, name the checks of each."""
    checks = defaultdict(list)
    lines = []
    for check in service.checks:
        if check.certificate_expires_at is not None:
            checks[check.certificate_expires_at].append(check.id)
    for at, names in sorted(checks.items()):
        date = wording.date(at, zone)
        text = f"Expires on {date}, in {roughly(at - now)}" if at > now else f"Expired on {date}"
        lines.append(f"{text} ({few(names)})" if len(checks) > 1 else text)
    return lines


def failed_checks(series: Series | None, location: str) -> str:
    """Name the checks that failed from a location, worst first, if the service has several."""
    counts = (series and series.locations) or []
    failed = sorted(
        (entry for entry in counts if entry.bad and entry.location == location), key=lambda entry: -entry.bad
    )
    has_several = len({entry.check for entry in counts}) > 1
    return few([entry.check for entry in failed]) if failed and has_several else ""


def resources(service: ServiceDetail) -> tuple[list[str], dict[str, dict[str, WindowCounts]]]:
    """Return the column headings and the rows of the worst resources, with their counts of the last five minutes.

    The result looks like ``(["Servers"], {"orders": {"Servers": counts}})``. For a service with an uptime, the
    resources are its parts, such as tenants.
    """
    windows: dict[str, dict[str, WindowCounts]] = defaultdict(dict)
    for part in service.parts:
        if part.scope.resource and part.source in COUNTED_BY:
            name = _part_name(part) if service.has_uptime else part.scope.resource
            windows[name][COUNTED_BY[part.source]] = part.windows.get("5m", WindowCounts())
    worst = sorted(windows, key=lambda resource: (-sum(window.bad for window in windows[resource].values()), resource))
    rows = {resource: windows[resource] for resource in worst[:RESOURCES_MAX]}
    headings = [heading for heading in COUNTED_BY.values() if any(heading in row for row in rows.values())]
    return headings, rows


def _part_name(part: ServiceComponent) -> str:
    """Return the ``acme`` of ``api/acme``. Requests that are not divided into parts have the name ``UNSPLIT``."""
    return without_owner(part.scope.resource) or UNSPLIT


def resource_objective(service: ServiceDetail, resource: str | None) -> float:
    """Return a resource's own objective, or else that of its service."""
    own = (part.objective for part in service.parts if part.objective and part.scope.resource == resource)
    return next(own, service.objective)


def resources_heading(service: ServiceDetail) -> str:
    """Return the heading above :func:`resources`, such as "By tenant"."""
    if not service.has_uptime:
        return "Tables"
    labels = dict.fromkeys(source.part_label for source in service.sources if source.part_label)
    return f"By {join_names(labels)}" if labels else "Requests"


def measured_by(service: ServiceDetail) -> str:
    """Say who has results for a service, such as "checks and clients"."""
    if not service.traffic:
        return service.source or ""
    return join_names(["checks", *service.traffic] if service.checks else service.traffic)


def counts_heading(service: ServiceDetail) -> str:
    """Return the heading above the counts of a service that has an uptime. A refused request has not failed."""
    if service.source == "counters":
        return "Requests that did not fail"
    return "Probes and requests that did not fail" if service.has_probes_and_requests else "Probes that succeeded"


def window_headings(service: ServiceDetail) -> dict[str, str]:
    """Return the heading of each rolling window to show. Those that a new service has not filled become "So far"."""
    headings = {"5m": "5 minutes", "1h": "1 hour", "1d": "24 hours", "30d": "30 days"}
    if service.watched_since is not None:
        headings["30d"] = "So far"
        if service.at - service.watched_since < 86_400:  # the day then holds all, and tenants have no longer window
            headings["1d"] = headings.pop("30d")
        if service.at - service.watched_since < 3_600:
            del headings["1h"]
    return {key: heading for key, heading in headings.items() if key in service.windows}


def traffic_label(service: ServiceDetail, part: ServiceComponent) -> str:
    """Name a part of a service's real requests, such as "acme (clients)". Return "" for any other part."""
    if not service.has_uptime or part.source == "canary" or not part.scope.resource:
        return ""
    return f"{_part_name(part)} ({SOURCES.get(part.source, part.source)})"


def is_locked_out(service: ServiceDetail, part: ServiceComponent) -> bool:
    """Return whether a page or a ticket says that the real requests of a part are refused."""
    return bool(traffic_label(service, part)) and _part_name(part) in service.locked_out


def part_label(service: ServiceDetail, part: ServiceComponent) -> str:
    """Name a part of a service, such as "check shop-home" or "table orders, counted by servers"."""
    if label := traffic_label(service, part):
        return label
    # Scopes use the bundled store's terms, which are translated for any other service.
    kinds = {} if service.kind == "store" else {"endpoint": "check", "router": "address", "table": "counter"}
    label = " × ".join(f"{kinds.get(kind, kind)} {name}" for kind, name in part.scope.items())
    return label if part.source == "canary" else f"{label}, counted by {SOURCES.get(part.source, part.source)}"


def explain_shortfall(
    service: ServiceDetail, figures: ByLocation | None, span: str, zone: str, incidents: int | None
) -> str:
    """Explain why a service that is healthy now is below its objective; "" for any other.

    ``figures`` cover the time that ``span`` names. ``incidents`` is the number of its incidents, if that is known.
    """
    if service.state != "ok" or not service.is_below_objective or sources.pending(service):
        return ""
    failures = plural(service.bad, "failed probe" if service.source == "canaries" else "failed request")
    if service.has_uptime:
        failures = f"{wording.duration(service.downtime_seconds)} of downtime"
    sentences = [f"Healthy now, but below its objective because of {failures} {overview.period(service, zone)}."]
    if service.has_uptime and (service.budget_left or 0.0) > 0:
        sentences.append(f"That is still within the whole {window_adjective(service.window)} budget.")
    # Locations are named only for a service that is measured in probes, because failed probes do not explain a
    # downtime. Nor are they named for the store, which has ``zones``: a failed zone's canaries are off too, so only the
    # healthy zones would have seen failures.
    locations = []
    if figures and not service.has_uptime and not service.zones:
        locations = [row for row in figures.probing if row.availability is not None]
    failing = [row.location for row in locations if row.bad]
    if 0 < len(failing) < len(locations):
        sentences.append(f"In the last {span}, only {few(failing)} saw failures.")
    if incidents == 0 and service.traffic and service.uptime_estimated:
        sentences.append("There was no incident. Some of the time was counted only afterwards, and could page nobody.")
    elif incidents == 0 and service.traffic:
        sentences.append("There was no incident: the failures were too short or too scattered to page.")
    elif incidents == 0 and service.blips_total:
        sentences.append(f"There was no incident, only {plural(service.blips_total, 'blip')} too short to page.")
    elif incidents == 0 and not service.has_uptime:
        sentences.append("There was no incident: the failures were too few or too scattered to count as an outage.")
    return " ".join(sentences)
