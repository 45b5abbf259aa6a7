"""List gaps in the terminal, with one command that records each event for all its services (shell)."""

import shlex
from collections.abc import Iterator, Mapping, Sequence
from datetime import datetime
from zoneinfo import ZoneInfo

from fivenines.commands.display.plain_lines import wrapped
from fivenines.commands.shared.gap_lines import MAX_LISTED
from fivenines.commands.shared.times import format_time
from fivenines_core.model.formatting import duration
from fivenines_core.model.gap_events import GapEvent, gap_events
from fivenines_core.model.gap_wording import describe_gaps
from fivenines_core.model.plain_text import one_line
from fivenines_core.model.spans import Span, length

_REMEDY = (
    "A gap does not count as downtime. If the service was down, record that with the command below. "
    "If it was only idle, write idle instead of record. For whole days, see: fivenines downtime holiday --help"
)


def events_with_commands(
    by_name: Mapping[str, Sequence[Span]], left_out: Mapping[str, Sequence[Span]], zone: str, most: int = MAX_LISTED
) -> Iterator[str]:
    """Yield a sentence on the gaps of each service or tenant, and the commands for the ``most`` weightiest events, by time.

    ``left_out`` has the gaps in which only left-out requests arrived.
    """
    events = gap_events(by_name)
    if not events:
        return
    for name, gaps in by_name.items():
        yield from wrapped(describe_gaps(name, gaps, zone, left_out.get(name, ())))
    yield from wrapped(_REMEDY)
    # An outage is shorter than a holiday, but it silences its services at the same moment.
    weightiest = sorted(events, key=lambda event: (-len(event.gaps), -length([event.span])))
    for event in sorted(weightiest[:most], key=lambda event: event.span):
        reason = "requests refused" if event.is_of_tenants else "no requests"
        yield f"  {downtime_command('record', reason, event, zone)}"
    if rest := weightiest[most:]:
        yield f"  and {len(rest):,} more, of {duration(length(event.span for event in rest))} in all"
        month = f"{datetime.fromtimestamp(rest[0].span[0], ZoneInfo(zone)):%Y-%m}"
        if most < MAX_LISTED:
            yield f"To list more: fivenines incidents outages --service {rest[0].services[0]} --month {month}"


def downtime_command(verb: str, reason: str, event: GapEvent, time_zone: str) -> str:
    """Return the command on several lines. The screen of ``status`` would break a wide one where a shell cannot."""
    zone = ZoneInfo(time_zone)
    start, end = (format_time(at, zone) for at in event.span)
    names = shlex.join(map(one_line, event.services))
    lines = [f"fivenines downtime {verb} {names} --reason '{reason}'", f"--from {start} --to {end}"]
    for service, gap in event.own_times.items():
        times = "..".join(format_time(at, zone) for at in gap)
        lines.append(shlex.join(["--own-time", f"{one_line(service)}={times}"]))
    return " \\\n    ".join(lines)
