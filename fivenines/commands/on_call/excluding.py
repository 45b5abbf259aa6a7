"""The commands ``fivenines incidents outages`` and ``exclude``: find downtime, and take it out of the figures (shell)."""

import shlex
from collections.abc import Sequence
from typing import Any

import msgspec
import typer

from dashboards.console import outage_wording, part_wording
from fivenines.clients.alarm_engine import AlarmEngineClient
from fivenines.commands.display.exclusion_preview import preview_text
from fivenines.commands.display.recorded_lines import recorded_in_full
from fivenines.commands.display.views import exclusion_lines, format_timestamp
from fivenines.commands.on_call.correcting import computed, print_outcome, print_public_text
from fivenines.commands.shared.confirming import confirm_or_exit
from fivenines.commands.shared.gap_commands import events_with_commands
from fivenines.commands.shared.group_option import members_among
from fivenines.commands.shared.output import fail, print_json
from fivenines_core.model.outage_id import parse_outage_id
from fivenines_core.model.part_name import counted_form
from fivenines_core.model.plain_text import one_line
from fivenines_core.wire.api_exclusions import ExcludeBody, Preview
from fivenines_core.wire.api_outages import Outages
from fivenines_core.wire.part import Part, parse_name


def print_outages(response: dict[str, Any], *, as_json: bool) -> None:
    """Print outages with their ids, the gaps, and what operators have excluded or recorded."""
    if as_json:
        print_json(response)
        return
    found = msgspec.convert(response, Outages)

    def times(start: float, end: float) -> str:
        return f"{format_timestamp(start, found.time_zone)} to {format_timestamp(end, found.time_zone)}"

    typer.echo(one_line(f"{found.service}, {times(found.since, found.until)}: {outage_wording.total(found)}"))
    service = found.about.service
    for line in events_with_commands({service: found.gaps}, {service: found.left_out_gaps}, found.time_zone):
        typer.echo(line)
    for outage in found.outages:
        typer.echo(f"\n{times(outage.began_at, outage.ended_at)}: {one_line(part_wording.cause(outage))}")
        typer.echo(f"  {one_line(' · '.join(outage_wording.facts(outage)))}")
        typer.echo(f"  {outage.id} (incident {outage.incident})" if outage.incident else f"  {outage.id}")
    for exclusion in found.exclusions:
        typer.echo("\n" + "\n".join(exclusion_lines([exclusion], found.time_zone)))
        names = [exclusion.service] if exclusion.service else []
        typer.echo(f"  To take it back: {one_line(_undo_command(exclusion.incident, names))}")
    for paragraph in recorded_in_full(found.recorded, found.time_zone):
        typer.echo(f"\n{paragraph}")


def exclude_incident(client: AlarmEngineClient, incident: str, body: ExcludeBody, *, yes: bool, as_json: bool) -> None:
    """Show what would change, ask, and exclude the incident or the outage."""
    if not body.reason.strip():
        fail("fivenines incidents exclude: say why with --reason")
    preview = computed(lambda: client.preview_exclusion(incident, body.services, undo=False))
    _refuse_without_effect(incident, body.services, preview)
    typer.echo(preview_text(preview), err=as_json)
    if preview.is_open:
        typer.echo("The incident is still open. Downtime from now on will count.", err=as_json)
    print_public_text("Excluded", body.public_reason, as_json=as_json)
    confirm_or_exit(f"Exclude it for {_whom(incident, body.services)}?", yes=yes)
    response = client.exclude_incident(incident, body)
    done = f"{incident} is excluded for {_whom(incident, body.services)}."
    way_back = f"To take it back: {_undo_command(incident, body.services)}"
    print_outcome(response, preview, done, way_back, as_json=as_json)


def undo_exclusion(client: AlarmEngineClient, incident: str, body: ExcludeBody, *, yes: bool, as_json: bool) -> None:
    """Show what would change, ask, and undo. That may change no figure, if another exclusion covers the same time."""
    if body.public_reason:
        fail("fivenines incidents exclude: --undo takes no --public-reason")
    preview = computed(lambda: client.preview_exclusion(incident, body.services, undo=True))
    typer.echo(preview_text(preview), err=as_json)
    confirm_or_exit(f"Undo the exclusion for {_whom(incident, body.services)}?", yes=yes)
    response = client.update_incident(incident, "include", body.by, body.reason, body.services)
    done = f"The exclusion of {incident} is undone for {_whom(incident, body.services)}."
    print_outcome(response, preview, done, as_json=as_json)


def members_in_incident(client: AlarmEngineClient, incident: str, groups: Sequence[str], *, undo: bool) -> list[str]:
    """Return the services of the groups whose figures an exclusion of the incident, or its undoing, would change."""
    preview = computed(lambda: client.preview_exclusion(incident, (), undo=undo))
    condition = f"has excluded downtime in {incident}" if undo else f"has downtime in {incident} that still counts"
    return members_among(_changed_names(preview), groups, client.groups(), condition)


def _changed_names(preview: Preview) -> set[str]:
    changed = {name for change in preview.changes for name in change.members or (change.service,)}
    # A change for a part such as api/acme also counts as one for its service.
    return changed | {parse_name(name).service for name in changed}


def _refuse_without_effect(incident: str, names: Sequence[str], preview: Preview) -> None:
    """Exit if the exclusion would change nothing at all, or nothing for one of the ``names``.

    Otherwise an operator who misspells a tenant would believe that its downtime is excluded.
    """
    changed = _changed_names(preview)
    unchanged = [name for name in names if counted_form(name) not in changed]
    if unchanged or not changed:
        whom = _whom(incident, unchanged) if unchanged else "anybody"
        fail(
            f"Not excluded: {incident} has no downtime that still counts for {whom}.\n"
            f"Check the spelling, and what is excluded already: fivenines incidents show {incident}"
        )


def _whom(incident: str, names: Sequence[str]) -> str:
    outage = parse_outage_id(incident)
    if outage and isinstance(outage.about, Part):
        return one_line(str(outage.about))
    return one_line(", ".join(names)) or "everybody"


def _undo_command(incident: str, names: Sequence[str]) -> str:
    words = ["fivenines", "incidents", "exclude", incident, "--undo"]
    for name in names:
        words += ["--for", name]
    return shlex.join(words)
