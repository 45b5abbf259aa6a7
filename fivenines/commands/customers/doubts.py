"""Say what an operator should know before trusting or sending the customers' figures (shell)."""

from collections.abc import Collection, Iterator, Sequence

from fivenines.clients.alarm_engine import AlarmEngineClient
from fivenines.commands.display.plain_lines import wrapped
from fivenines.commands.display.recorded_lines import recorded_in_short
from fivenines.commands.display.run_notes import run_notes
from fivenines.commands.shared.gap_commands import events_with_commands
from fivenines.commands.shared.unknown_commands import unknown_with_commands
from fivenines_core.model import unknown_events
from fivenines_core.model.gap_wording import gaps_by_name, left_out_by_service
from fivenines_core.wire.api_customers import CustomerList, CustomerRow
from fivenines_core.wire.progress import UnknownTime
from fivenines_core.wire.recorded_times import RecordedTime


def doubt_lines(listed: CustomerList, client: AlarmEngineClient) -> Iterator[str]:
    """Yield the unknown times, gaps, doubtful runs of failures and recorded times that concern these customers."""
    rows = listed.customers
    yield from unknown_with_commands(unknown_events.of_customers(rows, listed.reading_past), listed.time_zone)
    for sentence in unknown_events.all_sentences(_never_watched(rows, listed.reading_past), listed.time_zone):
        yield from wrapped(sentence)
    # What is unread looks like a gap.
    lines = [line for row in rows for line in row.single_lines if line.about.service not in listed.reading_past]
    yield from events_with_commands(gaps_by_name(lines), left_out_by_service(lines), listed.time_zone)
    for note in run_notes(rows):
        yield from wrapped(note)
    recorded = client.recorded_between(min(row.start for row in rows), max(row.end for row in rows))
    theirs = [each for each in recorded if any(_concerns(each, row) for row in rows)]
    yield from recorded_in_short(theirs, listed.time_zone)


def _never_watched(rows: Sequence[CustomerRow], reading_past: Collection[str]) -> Iterator[UnknownTime]:
    """Yield why some lines have no figure at all, which leaves nothing to settle."""
    for row in rows:
        for line in row.lines:
            if line.uptime is None and not unknown_events.decisive_times(row, line):
                yield from (each for each in line.unknown if each.service not in reading_past)


def _concerns(record: RecordedTime, row: CustomerRow) -> bool:
    is_in_period = record.start < row.end and row.start < record.end
    return is_in_period and any(record.about.covers(line.about) for line in row.single_lines)
