"""Show the times that operators have recorded as downtime, marked as idle, vouched for or explained (pure)."""

import shlex
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence

from fivenines.commands.display.plain_lines import some_of, wrapped
from fivenines.commands.display.views import escape_for_terminal, format_timestamp, reason_lines
from fivenines_core.model.formatting import duration
from fivenines_core.model.gap_wording import MAX_NAMED, time_range
from fivenines_core.model.plain_text import one_line
from fivenines_core.model.spans import Span, length
from fivenines_core.wire.recorded_times import RecordedTime, recorded_together


def recorded_in_full(recorded: Iterable[RecordedTime], zone: str) -> Iterator[str]:
    """Yield a paragraph on each record, with its author, its reasons and the command that undoes it."""
    for together in recorded_together(recorded):
        record = together[0]
        names = [each.service for each in together]
        names_by_time = defaultdict(list)
        for each in together:
            names_by_time[each.start, each.end].append(each.service)
        lines = [
            *(_heading(record.kind, own, span, zone) for span, own in names_by_time.items()),
            escape_for_terminal(f"  By {record.by} at {format_timestamp(record.at, zone)}"),
            *reason_lines(record.reason, record.public_reason),
            f"  To take it back: {undo_command(record.id, names)}",
        ]
        yield "\n".join(lines)


def _heading(kind: str, names: Sequence[str], span: Span, zone: str) -> str:
    start, end = (format_timestamp(at, zone) for at in span)
    return one_line(f"Recorded as {kind} for {', '.join(names)}: {start} to {end} ({duration(length([span]))})")


def recorded_in_short(recorded: Iterable[RecordedTime], zone: str) -> Iterator[str]:
    """Yield the first few records, and count the rest."""
    records = recorded_together(recorded)
    for together in records[:MAX_NAMED]:
        record = together[0]
        names = some_of([each.service for each in together])
        times = time_range((record.start, record.end), zone)
        why = record.reason or record.public_reason
        yield from wrapped(f"Recorded as {record.kind} for {names}: {times}, by {record.by}: {why}")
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
