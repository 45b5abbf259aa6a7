"""Render the default screen of ``fivenines status`` from the response of ``GET /v1/services`` (pure).

The screen has a summary line, warnings about the monitoring itself, the open incidents, and one line per service with
its uptime and remaining budget. It has at most 23 lines, so that it fits a standard terminal.
"""

import textwrap
from collections.abc import Iterable, Iterator, Sequence

from rich.console import Group, RenderableType
from rich.text import Text

from dashboards.console import ages, jobs, locations, sources, wording
from dashboards.console.overview import blips_period, burning, discovered_from, page_countdown, page_rule
from fivenines.commands.display.location_table import location_lines
from fivenines.commands.display.service_table import STATES, service_lines
from fivenines.commands.display.views import (
    breakdown_table,
    escape_for_terminal,
    overload_lines,
    render_matrix,
)
from fivenines_core.model.account_wording import basis_text, budget_text, objective_text
from fivenines_core.model.budget_window import in_window
from fivenines_core.model.formatting import duration, local_time, objective_percent, plural, sample_note
from fivenines_core.model.unknown_events import verdict_text
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.api_monitoring import Monitoring
from fivenines_core.wire.api_services import Service, ServiceDetail, ServiceIncident, Services
from fivenines_core.wire.by_location import ByLocation
from fivenines_core.wire.fleet import Fleet

ROWS = 23
"""A terminal has 24 rows, and the prompt needs one."""
MAX_INCIDENTS = 3
MAX_WARNINGS = 4
MAX_PENDING = 3
MAX_BLIPS = 5
MAX_LOCATIONS = 4
MIN_SERVICES = 5
"""The locations are left out of a screen that would have less room than this for services."""


def render_overview(
    overview: Services,
    width: int = 80,
    *,
    alone: bool = True,
    fleet: Fleet | None = None,
    figures: ByLocation | None = None,
) -> RenderableType:
    """Render the overall state, problems of the monitoring itself, and the worst incidents, services and locations.

    ``alone`` is False when other regions share the screen.
    """
    warnings = [_line(text, "yellow") for text in (*_fleet_warnings(fleet), *_monitoring_warnings(overview.monitoring))]
    warnings = [*warnings[:MAX_WARNINGS], *overload_lines(overview.monitoring)]
    head = [_summary_line(overview, monitoring_ok=not warnings), *warnings]
    head += _incident_lines(overview.incidents, overview.incidents_open, overview.at)
    head += _pending_lines(overview.services, overview.at)[:MAX_PENDING]
    head += _age_lines(overview)
    if note := sample_note(overview.monitoring.sample_until, overview.time_zone):
        head.append(_line(note, "dim"))
    head += [_line("")] if alone else []
    # Three rows go to the table's heading, its caption and the footer.
    room = ROWS - len(head) - 3
    by_location = render_locations(figures, overview.at, MAX_LOCATIONS)
    if room - len(by_location) < min(MIN_SERVICES, overview.total):
        by_location = []
    rows = overview.services[: room - len(by_location)]
    more = f"{overview.total - len(rows):,} more services. " if overview.total > len(rows) else ""
    foot = [_line(f"{more}Details: fivenines status SERVICE, or --detail", "dim")] if alone or more else []
    return Group(*head, *_table(rows, overview, width), *by_location, *foot)


def render_locations(figures: ByLocation | None, now: float, limit: int | None = None) -> list[Text]:
    """Render availability and latency by location below an empty line; nothing if there is only one location."""
    lines = [_line(text, style) for text, style in location_lines(figures, now, limit)]
    return [_line(""), *lines] if lines else []


def _fleet_warnings(fleet: Fleet | None) -> list[str]:
    sentences = locations.warnings(fleet) if fleet and locations.is_distributed(fleet) else []
    return [f"{sentence}: see fivenines locations" for sentence in sentences]


def render_service_detail(
    row: ServiceDetail,
    figures: ByLocation | None = None,
    width: int = 80,
    about_parts: Iterable[Text] = (),
    below_verdict: Iterable[Text] = (),
) -> RenderableType:
    """Render one service with its open incidents, paging rule, blips, probe results by zone and availability.

    The caller renders two groups of lines from other responses: ``about_parts`` sums up the service's parts, and
    ``below_verdict`` names its unknown times, gaps and recorded times.
    """
    incidents = _incident_lines(row.incidents, len(row.incidents), row.at)
    tables = [] if row.job_only else [*(render_matrix(row.matrix) if row.matrix else ()), breakdown_table(row)]
    return Group(
        *_table([row], row, width),
        *_age_lines(row),
        *_uptime_lines(row),
        *_latency_lines(row),
        *below_verdict,
        *_source_lines(row),
        *about_parts,
        *_pending_lines([row], row.at),
        *incidents,
        *_detail_lines(row, row.time_zone),
        *render_locations(figures, row.at),
        _line(""),
        *tables,
    )


def _pending_lines(rows: list[Service], at: float) -> list[Text]:
    """Return a line for each service that is down and has not paged yet, is no longer probed, or has just recovered."""
    countdowns = ((row.name, page_countdown(row)) for row in rows if not row.is_unprobed)
    lines = [f"{'WAIT':<7}{name}: {text}" for name, text in countdowns if text]
    if unprobed := [row.name for row in rows if row.is_unprobed]:
        lines.insert(0, f"{'STALE':<7}Nobody probes {locations.few(unprobed)} now; the state is the last one seen")
    lines += [f"{'BACK':<7}{row.name}: {wording.recovered(row.recovered_at, at)}" for row in rows if row.recovered_at]
    return [_line(text, "yellow") for text in lines]


def _detail_lines(service: ServiceDetail, time_zone: str) -> Iterator[Text]:
    """Yield who owns a service, its job, its paging rule and its latest blips."""
    about = {
        "Title": service.title != service.name and service.title,
        "Group": service.group,
        "Owner": service.owner,
        "Runbook": service.runbook,
    }
    yield from (_line(f"{label}: {text}") for label, text in about.items() if text)
    yield from (_line(f"Kubernetes: {text}") for text in discovered_from(service, service.at, time_zone))
    if service.job:
        yield from (_line(f"{label}: {text}") for label, text in jobs.facts(service.job, service.at, time_zone).items())
    if rule := page_rule(service):
        yield Text(rule)
        blips = plural(service.blips_total, "blip")
        yield _line(f"{blips} {blips_period(service, time_zone)} (outages too short to page).")
    for blip in service.blips[:MAX_BLIPS]:
        began = blip.first_failure_at
        lasted = duration((blip.closed_at or began) - began)
        yield _line(
            f"{'BLIP':<7}{wording.day(began, time_zone)} {local_time(began, time_zone)} · {lasted} · {blip.title}",
            "dim",
        )
    if service.blips_total > MAX_BLIPS:
        yield _line(f"{'':<7}All of them: fivenines incidents --blips --service {service.name}", "dim")


def _table(rows: list[Service], response: Services | ServiceDetail, width: int) -> list[Text]:
    lines = service_lines(rows, response.at, width, response.time_zone)
    return [_line(text, style) for text, style in lines]


def _age_lines(response: Services | ServiceDetail) -> Iterator[Text]:
    if age := ages.of_uptime(response):
        yield _line(age, "yellow")


def _uptime_lines(row: ServiceDetail) -> Iterator[Text]:
    """Yield the verdict with the allowance, and the downtime that planned work and exclusions took out."""
    if row.uptime is None or row.uptime_verdict is None:
        return
    verdict = verdict_text(row, row.time_zone)
    allowed = duration(row.downtime_allowed_seconds or 0.0)
    yield Text(
        f"Objective: {objective_percent(row.objective)} allows {allowed} down {in_window(row.window)}; {verdict}."
    )
    if text := burning(row.accounts.get("availability"), row.at):
        yield _line(f"{text}.")
    if row.estimated_downtime_seconds:
        yield _line(f"Estimated: {duration(row.estimated_downtime_seconds)} of the downtime.")
    if row.planned_downtime_seconds:
        yield _line(f"Not counted: {duration(row.planned_downtime_seconds)} down during planned work.")
    if row.excluded_downtime_seconds:
        yield _line(f"Not counted: {duration(row.excluded_downtime_seconds)} of excluded downtime.")


def _latency_lines(row: ServiceDetail) -> Iterator[Text]:
    """Yield the account of the latency objective."""
    if account := row.latency:
        yield Text(f"Latency: {objective_text(account)}. {basis_text(account, row.at)}.")
        sentences = (budget_text(account), burning(account, row.at))
        yield Text(f"{'':<9}" + " ".join(f"{sentence}." for sentence in sentences if sentence))


def _source_lines(service: ServiceDetail) -> Iterator[Text]:
    """Yield the uptime by checks, servers and clients."""
    for card in sources.cards(service):
        yield Text(f"{card.name.capitalize():<8}{card.uptime:>10}  {', '.join(card.facts)}")
        if card.is_failing:
            yield _line(f"{'':<9}Failing now", "bold red")
        if card.warning:
            yield _line(f"{'':<9}{card.warning}", "yellow")
    for figures in service.sources:
        for warning in figures.warnings:
            for line in f"{figures.name.capitalize()}: {warning}".splitlines():
                yield Text(escape_for_terminal(line), "yellow")
    if not service.sources:  # requests may be counted for a service that has no settings for them
        for source, counters in service.traffic.items():
            failed = f"{counters.bad:,} of {counters.good + counters.bad:,} requests failed"
            yield _line(f"{source.capitalize()}: {wording.percent(counters.availability)}, {failed}.")


def _line(text: str, style: str = "") -> Text:
    return Text(escape_for_terminal(text.replace("\n", " ")), style, no_wrap=True, overflow="ellipsis")


def _summary_line(overview: Services, *, monitoring_ok: bool) -> Text:
    counts = {state: n for state, n in overview.counts.items() if n}
    open_count = overview.incidents_open
    # Tickets for standing errors (steady failures that are no outage) do not count as incidents here. The engine may
    # cut ``overview.incidents`` short, but it lists those tickets last. So if one of them is in the list, all other
    # open incidents are in it too, and can be counted.
    if any(each.is_about_standing_errors for each in overview.incidents):
        open_count = sum(not each.is_about_standing_errors for each in overview.incidents)
    # The alarm engine lists the states worst first.
    worst = next(iter(counts), "unknown")
    if worst == "ok" and (open_count or not monitoring_ok):
        worst = "degraded"
    prefix = ""
    if worst == "ok":
        prefix = "All healthy: "
    elif open_count:
        prefix = "1 incident: " if open_count == 1 else f"{open_count} incidents: "
    states = ", ".join(f"{n:,} {state}" for state, n in counts.items()) or "No service has results yet"
    sign, style = STATES[worst]
    at = local_time(overview.at, overview.time_zone)
    return _line(f"{sign} {prefix}{states} · {overview.region}, {at}", style)


def _incident_lines(incidents: Sequence[Incident | ServiceIncident], total: int, at: float) -> Iterator[Text]:
    for incident in incidents[:MAX_INCIDENTS]:
        style = "red" if incident.severity == "page" else "yellow"
        yield _line(f"{incident.severity.upper():<7}{incident.title}", style)
        facts = [incident.id, duration(at - incident.first_failure_at)]
        if incident.muted_by:
            facts.append("muted")
        elif incident.acknowledged_by:
            facts.append(f"acknowledged by {incident.acknowledged_by}")
        elif incident.severity == "page":
            facts.append("not acknowledged")
        yield _line(f"{'':<7}{' · '.join(facts)}", "dim")
    if total > MAX_INCIDENTS:
        yield _line(f"{'':<7}and {total - MAX_INCIDENTS} more: fivenines incidents --state open")


def _monitoring_warnings(health: Monitoring) -> Iterator[str]:
    """Yield warnings about the monitoring itself, the most serious first."""
    reporting, known = health.canaries.heard, health.canaries.known
    if health.feed_error:
        yield from textwrap.wrap(f"No fresh data: {health.feed_error}", 80)
    elif reporting < known:
        yield f"Only {reporting} of {known} canary hosts report"
    names_by_warning = {
        "Pages do not reach": [
            health.title_of(destination.name) for destination in health.delivery.destinations if destination.broken
        ],
        "Collectors that do not respond": [feed.url for feed in health.feeds if not feed.ok],
        "Failing background tasks": [task.name for task in health.tasks if task.ill],
        "Servers that do not report": [target.target for target in health.targets_down],
        "Ignored canary hosts": [host.host for host in health.untrusted],
    }
    yield from (f"{text}: {', '.join(names)}" for text, names in names_by_warning.items() if names)
    if health.services_not_followed:
        yield f"The alarm engine is full: it does not evaluate {health.services_not_followed:,} services"
