"""Record a time as downtime, as idle or as vouched for, or take that back, after showing what it changes (shell)."""

from collections.abc import Sequence
from zoneinfo import ZoneInfo

import msgspec
import typer

from fivenines.clients.alarm_engine import AlarmEngineClient, RequestRejected
from fivenines.commands.display.exclusion_preview import preview_text
from fivenines.commands.display.recorded_lines import recorded_in_short, undo_command
from fivenines.commands.on_call.correcting import computed, print_outcome, print_public_text
from fivenines.commands.shared.confirming import confirm_or_exit
from fivenines.commands.shared.output import fail, print_warnings
from fivenines.commands.shared.times import format_time_range
from fivenines_core.model.formatting import duration
from fivenines_core.model.part_name import typed_name
from fivenines_core.model.plain_text import one_line
from fivenines_core.wire.api_exclusions import Preview
from fivenines_core.wire.part import Part, parts_among
from fivenines_core.wire.recorded_times import OwnTime, RecordBody, RecordedTimes


def record_downtime(client: AlarmEngineClient, body: RecordBody, zone: str, *, yes: bool, as_json: bool) -> None:
    """Show what would change, ask, and record the downtime."""
    if not body.reason.strip():
        fail("fivenines downtime record: say why with --reason")
    preview = computed(lambda: client.preview_recording(body))
    typer.echo(_time_of(body, zone), err=as_json)
    typer.echo(preview_text(preview), err=as_json)
    print_public_text("Recorded downtime", body.public_reason, as_json=as_json)
    print_warnings(
        one_line(f"{part} is no customer's, and had no requests in the last 30 days; check its spelling")
        for part in parts_among(map(typed_name, body.services))
        if not _is_known(part, preview, client)
    )
    print_warnings(
        one_line(f"{service} reads the same log and was silent too; name it as well if it was down")
        for service in client.silent_too(body)
    )
    _confirm_and_record(client, body, preview, yes=yes, as_json=as_json)


def record_idle(client: AlarmEngineClient, body: RecordBody, zone: str, *, yes: bool, as_json: bool) -> None:
    """Say what marking a time as idle means, ask, and do it."""
    if not body.reason.strip():
        fail("fivenines downtime: say why with --reason")
    typer.echo(_time_of(body, zone), err=as_json)
    typer.echo("This changes no figure. A gap in that time no longer holds back a statement.", err=as_json)
    _confirm_and_record(client, body, Preview(changes=()), yes=yes, as_json=as_json)


def record_vouched(client: AlarmEngineClient, body: RecordBody, zone: str, *, yes: bool, as_json: bool) -> None:
    """Say what vouching for a time means, ask, and do it."""
    if not body.reason.strip():
        fail("fivenines downtime vouch: say with --reason how you know that it worked")
    typer.echo(_time_of(body, zone), err=as_json)
    typer.echo("It is no longer unknown, and statements say that an operator has vouched for it.", err=as_json)
    typer.echo("Under send: automatically, those that waited only for this then go.", err=as_json)
    _confirm_and_record(client, body, Preview(changes=()), yes=yes, as_json=as_json)


def undo_recording(
    client: AlarmEngineClient, record_id: str, names: Sequence[str], *, by: str, zone: str, yes: bool, as_json: bool
) -> None:
    """Show a record and what would change without it, ask, and take it back for these ``names`` or for all."""
    preview = computed(lambda: client.preview_undoing(record_id, names))
    recorded = [each for each in client.recorded_times() if each.id == record_id]
    typer.echo("\n".join([*recorded_in_short(recorded, zone), preview_text(preview)]), err=as_json)
    if any(each.kind == "vouched" for each in recorded):
        typer.echo("The time becomes unknown again, which may take away a verdict.", err=as_json)
    whom = _whom(names or [each.service for each in recorded])
    confirm_or_exit(f"Undo it for {whom}?", yes=yes)
    response = client.undo_recording(record_id, by, names)
    print_outcome(response, preview, f"{record_id} is undone for {whom}.", as_json=as_json)


def _confirm_and_record(
    client: AlarmEngineClient, body: RecordBody, preview: Preview, *, yes: bool, as_json: bool
) -> None:
    confirm_or_exit(
        f"Record it as {body.kind} for {_whom(body.services) or 'all services that count requests'}?", yes=yes
    )
    response = client.record_time(body)
    recorded = msgspec.convert(response, RecordedTimes).recorded
    names = body.services or [each.service for each in recorded if each.kind == body.kind]
    done = f"It is recorded as {body.kind} for {_whom(names)}."
    way_back = f"To take it back: {undo_command(recorded[0].id, names)}"
    print_outcome(response, preview, done, way_back, as_json=as_json)


def _is_known(part: Part, preview: Preview, client: AlarmEngineClient) -> bool:
    """Return whether a part belongs to a customer, or has had requests that the alarm engine knows of.

    Any other name may be misspelt. That is only worth a warning, since a tenant without requests can be down too.
    """
    if any(change.customer and change.service == str(part) for change in preview.changes):
        return True
    try:
        client.part_json(part.service, part.name)
    except RequestRejected:
        return False
    return True


def _time_of(body: RecordBody, zone: str) -> str:
    def described(time: RecordBody | OwnTime) -> str:
        return f"{duration(time.end - time.start)}, {format_time_range(time.start, time.end, ZoneInfo(zone))}"

    exceptions = (one_line(f"For {own.service} it is {described(own)}.") for own in body.own_times)
    return "\n".join([f"The time is {described(body)}.", *exceptions])


def _whom(names: Sequence[str]) -> str:
    return one_line(", ".join(names))
