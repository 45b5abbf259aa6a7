"""Give an outage that has no incident a public reason, or withdraw it (shell)."""

from collections.abc import Sequence

import msgspec

from fivenines.clients.alarm_engine import AlarmEngineClient
from fivenines.commands.display.recorded_lines import undo_command
from fivenines.commands.on_call.correcting import print_outcome
from fivenines.commands.shared.options_operators import escape_invalid_utf8, operator_name
from fivenines.commands.shared.output import fail
from fivenines_core.model.outage_id import OutageTime, outage_id, record_id
from fivenines_core.model.part_name import typed_name
from fivenines_core.model.plain_text import one_line
from fivenines_core.wire.api_exclusions import Preview
from fivenines_core.wire.api_outages import Outages
from fivenines_core.wire.part import WholeService
from fivenines_core.wire.recorded_times import RecordBody

_NO_CHANGE = Preview(changes=())


def explain_outage(
    client: AlarmEngineClient, outage: OutageTime, *, by: str | None, text: str, to: Sequence[str], as_json: bool
) -> None:
    """Publish a reason for the outage's own service or part, or for those in ``to``. It replaces an earlier one."""
    names = [typed_name(escape_invalid_utf8(name)) for name in to] or [outage.about]
    for name in names:
        found = msgspec.convert(client.outage_json(outage_id(name, outage.start, outage.end)), Outages)
        # Otherwise an operator who misspells a tenant would believe that it has been told.
        if not found.outages:
            fail(one_line(f"Not published: {name} had no outage in that time."))
        # The text may name the tenant that failed, and would appear on the page of the whole service.
        if found.has_parts and not to:
            remedy = f"--to {name}/NAME, or --to {name} for everybody who had it"
            fail(f"Not published: this outage may concern only some customers. Say whom the reason is for: {remedy}")
    body = RecordBody(
        kind="explanation",
        by=operator_name(by),
        reason="",
        public_reason=escape_invalid_utf8(text),
        services=tuple(map(str, names)),
        start=outage.start,
        end=outage.end,
    )
    response = client.record_time(body)
    done = f"Customers of {', '.join(body.services)} who had this outage now read the reason, in reports and on status pages."
    way_back = f"To take it back: {undo_command(response['recorded'][0]['id'], body.services)}"
    print_outcome(response, _NO_CHANGE, one_line(done), way_back, as_json=as_json)


def withdraw_explanation(
    client: AlarmEngineClient, outage: OutageTime, *, by: str | None, names: Sequence[str], as_json: bool
) -> None:
    """Withdraw the public reason for these ``names``. Without any, that of a tenant's outage is withdrawn only for it."""
    whole_service = WholeService(outage.about.service)
    if not names and outage.about != whole_service:
        names = [str(outage.about)]
    explanation_id = record_id("explanation", outage.about.service, outage.start, outage.end)
    response = client.undo_recording(explanation_id, operator_name(by), names)
    print_outcome(response, _NO_CHANGE, "The public reason is withdrawn.", as_json=as_json)
