"""Show the times that operators have recorded as downtime or as idle (pure)."""

import shlex
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence

from fivenines.commands.display.plain_lines import some_of, wrapped
from fivenines.commands.display.views import escape_for_terminal, format_timestamp, reason_lines
from fivenines_core.model.formatting import duration
from fivenines_core.model.gap_wording import MAX_NAMED, time_range
from fivenines_core.model.plain_text import one_line
from fivenines_core.wire.recorded_times import RecordedTime


def recorded_in_full(recorded: Iterable[RecordedTime], zone: str) -> Iterator[str]:
    """Yield a paragraph on each record, with its author, its reasons and the command that undoes it."""
    for record, names in _made_together(recorded):
        start, end, made_at = (format_timestamp(at, zone) for at in (record.start, record.end, record.at))
        times = f"{start} to {end} ({duration(record.end - record.start)})"
        lines = [
            one_line(f"Recorded as {record.kind} for {', '.join(names)}: {times}"),
            escape_for_terminal(f"  By {record.by} at {made_at}"),
            *reason_lines(record.reason, record.public_reason),
            f"  To take it back: {undo_command(record.id, names)}",
        ]
        yield "\n".join(lines)


def recorded_in_short(recorded: Iterable[RecordedTime], zone: str) -> Iterator[str]:
    """Yield the first few records, and count the rest."""
    records = _made_together(recorded)
    for record, names in records[:MAX_NAMED]:
        times = time_range((record.start, record.end), zone)
        yield from wrapped(f"Recorded as {record.kind} for {some_of(names)}: {times}, by {record.by}: {record.reason}")
    if rest := records[MAX_NAMED:]:
        yield f"and {len(rest):,} more: fivenines downtime list"


def undo_command(record_id: str, names: Sequence[str]) -> str:
    """Return the command that undoes a record.

    It lists the ``names``, so that it does not also undo what was recorded for other names at the same time.
    """
    words = ["fivenines", "downtime", "undo", record_id]
    for name in names:
        words += ["--for", name]
    return one_line(shlex.join(words))


def _made_together(recorded: Iterable[RecordedTime]) -> list[tuple[RecordedTime, list[str]]]:
    """Return one record of each action, with all the names for which it was made."""
    by_action = defaultdict(list)
    for each in recorded:
        by_action[each.id, each.kind, each.at, each.by, each.reason, each.public_reason].append(each)
    return [(together[0], [each.service for each in together]) for together in by_action.values()]
