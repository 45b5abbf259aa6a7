"""Convert the console's form for a silence or maintenance window into a request for the alarm engine (pure)."""

from datetime import datetime
from zoneinfo import ZoneInfo

import msgspec

from dashboards.console.local_times import is_skipped, parse_zone
from fivenines_core.io.quantities import parse_duration


class MuteForm(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The fields of the form. ``starts`` is a local time in ``time_zone``; empty means now.

    ``anyway`` accepts a name that matches nothing yet.
    """

    by: str
    scope: dict[str, str]
    duration: str
    text: str = ""
    starts: str = ""
    time_zone: str = ""
    repeat: str = ""
    public_message: str = ""
    severity: str = ""
    exclude: bool = False
    operations: tuple[str, ...] = ()
    anyway: bool = False


def to_request_body(form: MuteForm) -> dict[str, object]:
    """Return the request body for the alarm engine. Raise ``ValueError`` with a hint if a field is invalid."""
    name = form.time_zone.strip()
    zone = parse_zone(name)
    body = {"by": form.by, "scope": form.scope, "for_seconds": parse_duration(form.duration), "comment": form.text}
    # A value of "" stands for a field that is not set, and is left out of the request.
    optional = {
        "starts_at": form.starts and _parse_local_time(form.starts, zone),
        "exclude": form.exclude or "",
        "operations": form.operations or "",
        "check_names": not form.anyway,
        "repeat": form.repeat,
        "time_zone": name,
        "severity": form.severity,
        "public_message": form.public_message.strip(),
    }
    return {**body, **{key: value for key, value in optional.items() if value != ""}}


def _parse_local_time(text: str, zone: ZoneInfo) -> float:
    """Parse a local time into epoch seconds. If a clock change repeats the time, use its first occurrence."""
    try:
        local = datetime.strptime(text, "%Y-%m-%dT%H:%M").replace(tzinfo=zone)
        exists = not is_skipped(local)
    except (ValueError, OverflowError) as error:
        raise ValueError(f"'{text}' is not a time; write it like 2027-01-31T22:00") from error
    if not exists:
        raise ValueError(f"the clocks in {zone.key} skip {local:%H:%M} on that day; choose another start")
    return local.timestamp()
