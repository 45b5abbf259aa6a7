"""Render the alarm engine's JSON responses (status, incidents, silences) as terminal tables and text (pure).

The status's "matrix" is the list of all cells, each with its recent probe results. A row's "side" is read or write.
"""

import re
import textwrap
from collections.abc import Iterator, Sequence
from datetime import datetime
from zoneinfo import ZoneInfo

from rich import box
from rich.console import Group, RenderableType
from rich.table import Column, Table
from rich.text import Text

from dashboards.console import overload, wording
from dashboards.console.banner import choose_banner
from dashboards.console.incident import notification_summary, was_muted
from dashboards.console.scopes import late_detection_note
from dashboards.console.service_detail import counts_heading, is_locked_out, traffic_label, window_headings
from dashboards.console.timeline import audience_text, reason_text, shown_entries
from fivenines.commands.display.lead_tables import lead_section
from fivenines_core.model.faults import fault_text
from fivenines_core.model.formatting import (
    budget_percent,
    duration,
    local_time,
    objective_percent,
    plural,
    shown_percent,
)
from fivenines_core.model.part_scopes import typed_scope
from fivenines_core.model.public_updates import numbered_updates
from fivenines_core.model.resources import is_check
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.api_monitoring import Health, Mute
from fivenines_core.wire.api_services import ServiceDetail
from fivenines_core.wire.api_status import Cell, Status, Window
from fivenines_core.wire.exclusion import IncidentExclusion
from fivenines_core.wire.incident import UNCONFIRMED_ENDS, TimelineEntry

OPERATIONS = ("write", "strong_read", "eventual_read", "query", "transaction", "batch", "control")
"""Display order of the operations; only those that are probed are shown."""
LOCATION_COLUMNS_MAX = 5
LISTED_PARTS = 10

_VERDICTS = {
    "ok": ("●", "green"),
    "breach": ("✖", "bold red"),
    "not_enough_evidence": ("◐", "yellow"),
    "unobserved": ("·", "dim"),
}
_BANNER_STYLES = {"healthy": "green", "warn": "yellow", "failing": "bold red", "unknown": "bold yellow"}
_SEVERITIES = {"page": "bold red", "ticket": "yellow", "watch": "dim"}
_CONTROL = re.compile(r"[\x00-\x08\x0b-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069]")
"""Control characters except tab and newline, and Unicode's line separators and overrides of the text's direction."""


def escape_for_terminal(text: str) -> str:
    """Escape control characters and indent continuation lines, so that user text cannot pass for our own output."""
    return _CONTROL.sub(lambda match: ascii(match[0])[1:-1], text.replace("\r\n", "\n")).replace("\n", "\n      ")


def _new_table(title: str, padding: int = 1) -> Table:
    """Create a compact table that fits 80 columns; ``padding`` is added to the one space between columns."""
    return Table(
        title=title, title_justify="left", box=box.SIMPLE_HEAD, pad_edge=False, padding=(0, padding, 0, 0), min_width=80
    )


def render_status(status: Status, incidents: list[Incident]) -> RenderableType:
    """Render the detailed status: banner, probe results, availability, open incidents and monitoring warnings.

    ``incidents`` has the open incidents, and those that closed within the last minute.
    """
    sections: list[RenderableType] = [
        render_banner(status, incidents),
        *overload_lines(status),
        *render_matrix(status.matrix),
        availability_table(status),
    ]
    if opened := [incident for incident in incidents if incident.state == "open"]:
        sections.append(incident_table(opened))
    untrusted = [f"{entry.host} ({', '.join(entry.reasons)})" for entry in status.untrusted]
    if untrusted:
        sections.append(Text(f"ignored canary hosts: {'; '.join(untrusted)}", style="yellow"))
    if late := describe_slow_detection(status):
        sections.append(Text(f"few requests: {late}", style="yellow"))
    down = [wording.server(target) for target in status.targets if not target.up]
    if down:
        sections.append(Text(f"servers that do not report: {', '.join(down)}", style="yellow"))
    failing_tasks = [f"{task.name} ({task.error})" for task in status.tasks if task.ill]
    if failing_tasks:
        sections.append(Text(f"failing background tasks (restarted): {'; '.join(failing_tasks)}", style="yellow"))
    return Group(*sections)


def describe_slow_detection(status: Status) -> str:
    """List the services and tables with so few requests that an outage would be detected late, as the console does."""
    notes = []
    for row in (*status.availability, *status.seen_late):
        is_whole_resource = set(row.scope) in ({"service"}, {"table"})
        if is_whole_resource and (delay := late_detection_note(row)):
            (name,) = row.scope.values()
            notes.append(f"{name} {row.side}s, {delay}")
    return "; ".join(notes)


def overload_lines(health: Health) -> list[Text]:
    """Render the notice that the machine cannot keep up; nothing if it can."""
    if not health.is_overloaded:
        return []
    return [Text(line, "yellow") for line in (f"{overload.TITLE}.", overload.MEANING, overload.REMEDY)]


def render_banner(status: Status, incidents: list[Incident]) -> Text:
    """Render the overall state, in the same wording as the console."""
    at = local_time(status.at, status.time_zone)
    without_blips = [incident for incident in incidents if not incident.is_blip]
    opened = [incident for incident in without_blips if incident.state == "open"]
    closed = [incident for incident in without_blips if incident.state != "open"]
    summary = choose_banner(status, None, opened, closed)
    text = Text(f"{status.region}  {at}  objective {objective_percent(status.objective or 0.0)}  ")
    return text.append(f"{summary.symbol} {summary.title}", style=_BANNER_STYLES[summary.mood]).append(
        f"\n{summary.detail}"
    )


def render_matrix(cells: list[Cell]) -> list[Table]:
    """Render the probe results: one table for DynamoDB operations, and one for any checks, such as URLs."""
    check_cells = [cell for cell in cells if is_check(cell.operation)]
    dynamodb_cells = [cell for cell in cells if not is_check(cell.operation)]
    tables = []
    if dynamodb_cells or not check_cells:  # without any results, an empty table is shown
        tables.append(_store_table(dynamodb_cells))
    if check_cells:
        tables.append(_checks_table(check_cells))
    return tables


def _checks_table(probed: list[Cell]) -> Table:
    """Render one row per check and one column per location, or with many locations a list of them that wraps."""
    cells = {(cell.check, cell.zone): cell for cell in probed}
    zones = sorted({zone for _, zone in cells})
    table = _new_table("Checks, last 60 s: median ms, or probes that succeeded")
    table.add_column("check")
    names = sorted({name for name, _ in cells})
    if len(zones) > LOCATION_COLUMNS_MAX:
        table.add_column("locations")
        for name in names:
            own = (Text(f"{zone}:") + _format_cell(cells[name, zone]) for zone in zones if (name, zone) in cells)
            table.add_row(Text(name), Text("  ").join(own))
        return table
    for zone in zones:
        table.add_column(zone, justify="right")
    for name in names:
        table.add_row(Text(name), *(_format_cell(cells.get((name, zone))) for zone in zones))
    return table


def _store_table(probed: list[Cell]) -> Table:
    """Render the last minute's DynamoDB probes, with a row per zone and operation and a column per endpoint."""
    checks = list(dict.fromkeys(cell.check for cell in probed))
    cells = {(c.zone, c.operation, c.check, c.connection): c for c in probed}
    table = _new_table("Probes from each zone, last 60 s, fresh and pooled: median ms or availability")
    table.add_column("zone")
    table.add_column("operation")
    for check in checks:
        table.add_column(check, justify="right")
    present = {cell.operation for cell in probed}
    operations = [name for name in OPERATIONS if name in present] + sorted(present.difference(OPERATIONS))
    for zone in sorted({cell.zone for cell in probed}):
        for operation in operations:
            columns = []
            for check in checks:
                fresh = cells.get((zone, operation, check, "fresh"))
                pooled = cells.get((zone, operation, check, "pooled"))
                columns.append(_format_cell_pair(fresh, pooled))
            table.add_row(zone, operation.replace("_", " "), *columns)
        table.add_section()
    return table


def _format_cell_pair(fresh: Cell | None, pooled: Cell | None) -> Text:
    text = _format_cell(fresh)
    return text.append("  ").append_text(_format_cell(pooled))


def _format_cell(cell: Cell | None) -> Text:
    """Format a cell as its verdict's symbol, then the median latency if nothing failed, or else the availability."""
    sign, style = _VERDICTS["unobserved" if cell is None else cell.verdict]
    if cell is None or cell.availability is None:
        return Text(f"{sign}–", style=style)
    if cell.availability < 1:
        return Text(f"{sign}{wording.percent(cell.availability)}", style=style)
    p50 = cell.latency_ms_p50
    return Text(f"{sign}{p50:.0f}" if p50 is not None else sign, style=style)


def availability_table(status: Status) -> Table:
    """Render the rolling availability of the region, services and zones, separately for reads and writes."""
    rows = [row for row in status.availability if set(row.scope) in ({"region"}, {"service"}, {"zone"})]
    windows = list(rows[0].windows) if rows else []
    table = _new_table("Rolling availability in percent", padding=0)
    for name in ("scope", "kind", *windows):
        table.add_column(name, justify="left" if name in ("scope", "kind") else "right", no_wrap=True)
    for row in rows:
        (name,) = row.scope.values()
        values = [_format_window(row.windows[window]) for window in windows]
        table.add_row(Text(name), row.side, *values)
    return table


def _format_window(window: Window) -> Text:
    _, style = _VERDICTS.get(window.verdict, ("", ""))
    number = wording.NOTHING if window.availability is None else str(shown_percent(window.availability))
    return Text(number, style=style if window.verdict != "ok" else "")


def incident_table(incidents: list[Incident]) -> Table:
    """Render each incident's headline, its times, and the id for ``fivenines incidents show`` and ``ack``."""
    table = Table.grid(Column(no_wrap=True), Column(overflow="fold"), padding=(1, 1))
    for incident in incidents:
        is_open, times = incident.state == "open", _describe_times(incident)
        acknowledgement = incident.acknowledged_by and f"acknowledged by {incident.acknowledged_by}"
        facts = " · ".join(filter(None, (times, notification_summary(incident), acknowledgement)))
        description = Text(escape_for_terminal(incident.title)).append(
            f"\n{escape_for_terminal(facts)}\n{incident.id}", style="dim"
        )
        table.add_row(
            Text(_list_label(incident), style=_SEVERITIES[incident.severity] if is_open else "dim"),
            description,
        )
    return table


def _list_label(incident: Incident) -> str:
    """Return an incident's severity, unless that would suggest a notification that nobody got."""
    if incident.is_blip:
        return "BLIP"
    return "MUTED" if was_muted(incident) else incident.severity.upper()


def _describe_times(incident: Incident) -> str:
    """Say when an incident began and, once it is closed, how long it lasted.

    A closed incident of DynamoDB operations also shows the share of the error budget that it used.
    """
    began = format_timestamp(incident.started_at, incident.time_zone)
    if incident.state == "open":
        # A service that is up again has ``recovered_at`` before its state becomes "recovered". In between, it is
        # watched for another failure.
        recovery_times = [each.recovered_at for each in incident.affected if each.state != "recovered"]
        are_all_up_again = bool(recovery_times) and all(recovery_times)
        return f"open since {began}" + (", recovered; watching" if are_all_up_again else "")
    seconds, cost = incident.duration_seconds, incident.evidence.budget_burned
    lasted = "closed" if seconds is None else f"lasted {duration(seconds)}"
    if seconds is not None and incident.closed_reason in UNCONFIRMED_ENDS:
        lasted = f"closed after {duration(seconds)} without a recovery"
    is_of_store = not any(map(is_check, incident.blast_radius.operations))
    return f"{began}, {lasted}" + (f", {budget_percent(cost)} of budget" if cost and is_of_store else "")


def breakdown_table(service: ServiceDetail) -> Table:
    """Render the rolling availability of a service and of its parts, such as its checks.

    Locked-out parts come first, and then those with the most failures in the last five minutes.
    """
    table = _new_table(counts_heading(service) if service.has_uptime else "Rolling availability")
    key_labels = {"endpoint": "check" if service.kind == "service" else "endpoint"}
    if service.parts_omitted:
        where = "the console" if service.has_uptime else "fivenines tables"
        table.caption = f"{service.parts_omitted:,} more are not shown; {where} lists all."
    table.add_column("part", overflow="fold")
    headings = window_headings(service)
    for heading in headings.values():
        table.add_column(heading.lower(), justify="right", no_wrap=True)
    rows = [("all checks" if service.has_probes_and_requests else "all", service.windows)]
    for part in sorted(service.parts, key=lambda part: (not is_locked_out(service, part), -part.windows["5m"].bad)):
        name = " ".join(f"{key_labels.get(key, key)} {value}" for key, value in part.scope.items()) or "all"
        if part.source != "canary":
            name = traffic_label(service, part) or f"{name} ({part.source}s)"
        if is_locked_out(service, part):
            name += " ✖ refused now"
        rows.append((name, part.windows))
    for name, windows in rows:
        shares = (windows[key].availability if key in windows else None for key in headings)
        table.add_row(Text(escape_for_terminal(name)), *map(wording.percent, shares))
    return table


def format_timestamp(at: float | None, time_zone: str = "UTC") -> str:
    """Format a time like ``2026-11-24 09:00:02Z``, or ``2026-11-24 10:00:02 CET`` in another zone."""
    if at is None:
        return "-"
    day = f"{datetime.fromtimestamp(at, ZoneInfo(time_zone)):%Y-%m-%d}"
    return re.sub(" UTC$", "Z", f"{day} {local_time(at, time_zone)}")


def format_scope(scope: dict[str, str]) -> str:
    """Format a scope like ``zone=az1 endpoint=fips``."""
    return " ".join(f"{key}={value}" for key, value in typed_scope(scope).items()) or "everything"


def incident_text(incident: Incident, width: int = 10_000) -> str:
    """Format an incident in full: its message, its leads, who was notified, what mutes it, and its timeline."""
    message = incident.message or f"{incident.severity.upper()} {incident.title}"
    rows = [*_extra_rows(incident), ("Incident", f"{incident.id}  {format_scope(incident.scope)}")]
    lines = [*message.split("\n"), *lead_section(incident), "", *(f"{name:<12} {text}" for name, text in rows)]
    wrap = textwrap.TextWrapper(width, subsequent_indent="  ", break_long_words=False, break_on_hyphens=False).fill
    time_zone = incident.time_zone
    entries = shown_entries(incident)
    timeline = (escape_for_terminal(f"  {_format_timeline_entry(entry, time_zone)}") for entry in entries)
    return "\n".join([*(wrap(escape_for_terminal(line)) for line in lines), "Timeline", *timeline])


def exclusion_lines(exclusions: Sequence[IncidentExclusion], time_zone: str) -> Iterator[str]:
    """Yield an incident's exclusions that are in force, with their authors and reasons."""
    for each in exclusions:
        made_at = format_timestamp(each.at, time_zone)
        yield escape_for_terminal(f"Excluded for {each.service or 'everybody'} by {each.by} at {made_at}")
        yield from reason_lines(each.reason, each.public_reason)


def reason_lines(reason: str, public_reason: str) -> Iterator[str]:
    """Yield the reasons of an exclusion or of a recorded time."""
    if reason:
        yield escape_for_terminal(f"  Reason: {reason}")
    if public_reason:
        yield escape_for_terminal(f"  Public reason: {public_reason}")


def _extra_rows(incident: Incident) -> list[tuple[str, str]]:
    acknowledged_at = format_timestamp(incident.acknowledged_at, incident.time_zone)
    rows = {
        "Delivery": notification_summary(incident),
        "Acknowledged": incident.acknowledged_at and f"by {incident.acknowledged_by} at {acknowledged_at}",
        "Muted by": ", ".join(incident.muted_by),
        "Merged into": incident.folded_into,
        "Includes": ", ".join(incident.children),
        "Reopened": incident.earlier and f"{len(incident.earlier)}×",
    }
    if not incident.muted_by:
        rows["Muted"] = ", ".join(each.service for each in incident.still_affected if each.muted_by)
    if len(incident.outages) > len(incident.affected):
        for number, outage in enumerate(incident.outages, 1):
            began = format_timestamp(outage.began_at, incident.time_zone)
            rows[f"Outage {number}"] = (
                f"{began}, {outage.service}: {outage.summary}; {wording.downtime(outage.downtime_seconds)}"
            )
    for part in incident.parts[:LISTED_PARTS]:
        cost = f"{plural(part.failed_requests, 'failed request')}, {wording.downtime(part.downtime_seconds)}"
        rows[f"Hit {part.service}/{part.part}"] = cost
    if incident.parts_hit > LISTED_PARTS:
        rows["Also hit"] = f"{incident.parts_hit - LISTED_PARTS:,} more; the incident's page has all of them as CSV"
    for number, fault in enumerate(incident.faults, 1):
        rows[f"Fault {number}"] = f"{format_timestamp(fault.since, incident.time_zone)}, {fault_text(fault, incident)}"
    for number, update in numbered_updates(incident.timeline).items():
        rows[f"Update {number}"] = update.note
    return [(name, str(text)) for name, text in rows.items() if text]


def _format_timeline_entry(entry: TimelineEntry, time_zone: str) -> str:
    event = f"retracted update {entry.retracts}" if entry.retracts else entry.event
    audience = f" {audience_text(entry)}".rstrip()
    by = f" by {entry.by}" if entry.by else ""
    note = f": {entry.note}" if entry.note else ""
    reason = "" if entry.reason in (entry.event, "note") else f" ({reason_text(entry.reason)})"
    return f"{format_timestamp(entry.at, time_zone)}  {event}{reason}{audience}{by}{note}"


def format_recurrence(mute: Mute) -> str:
    """Format a window's recurrence like ``Sundays at 02:00 Europe/Berlin, ``; return "" if it does not repeat."""
    if not mute.repeat:
        return ""
    first = datetime.fromtimestamp(mute.starts_at, ZoneInfo(mute.time_zone or "UTC"))
    days = f"{first:%A}s" if mute.repeat == "weekly" else mute.repeat
    return f"{days} at {first:%H:%M} {mute.time_zone}, "


def mute_text(mute: Mute, zone: str = "UTC") -> str:
    """Format a silence or maintenance window as one line, with its times in the time zone ``zone``."""
    only = f" {'+'.join(mute.operations)}" if mute.operations else ""
    upto = "" if mute.severity == "page" else f" up to {mute.severity}"
    state = ""
    if not mute.in_force:
        state = " (ended)" if mute.expired_at else " (not in force)"
    excluded = " (excluded)" if mute.exclude or mute.exclusion else ""
    ends_at = mute.expired_at or mute.span.ends_at
    comment = f": {escape_for_terminal(mute.comment)}" if mute.comment else ""
    times = f"{format_timestamp(mute.span.starts_at, zone)} – {format_timestamp(ends_at, zone)}"
    what = f"{format_scope(mute.shown_scope)}{only}{upto}"
    when = f"{format_recurrence(mute)}{times}{excluded}"
    return f"{mute.id}{state}  {what}  {when}  {mute.author}{comment}"
