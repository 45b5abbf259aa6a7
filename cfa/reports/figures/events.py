"""Find the outages that are one *event* to a reader, such as those of all services behind a dead proxy (pure)."""

from collections import defaultdict
from collections.abc import Iterator, Sequence

from cfa.reports.model.report import ReportedDowntime

NEAR_SECONDS = 300
"""Outages that overlap are one event if they began this close together."""


def events_of(rows: Sequence[ReportedDowntime]) -> list[list[ReportedDowntime]]:
    """Return the rows of each event. Both are in order of time, and each row is in exactly one event."""
    rows = sorted(rows, key=lambda row: row.began_at)
    # Each row's number leads to that of an earlier row of its event, and the first row's to itself.
    earlier = list(range(len(rows)))

    def first_of_event(number: int) -> int:
        while earlier[number] != number:
            number = earlier[number]
        return number

    for pair in (*_of_one_incident(rows), *_of_one_record(rows), *_at_one_time(rows)):
        first, second = sorted(map(first_of_event, pair))
        for number in (second, *pair):
            earlier[number] = first
    events = defaultdict(list)
    for number, row in enumerate(rows):
        events[first_of_event(number)].append(row)
    return list(events.values())


def _of_one_incident(rows: Sequence[ReportedDowntime]) -> Iterator[tuple[int, int]]:
    first: dict[str, int] = {}
    for number, row in enumerate(rows):
        if row.incident:
            yield first.setdefault(row.incident, number), number


def _of_one_record(rows: Sequence[ReportedDowntime]) -> Iterator[tuple[int, int]]:
    """Pair the rows that one person has recorded with one reason. They must overlap, since a reason may recur."""
    ends_last: dict[str, int] = {}
    for number, row in enumerate(rows):
        if row.kind != "recorded":
            continue
        other = ends_last.setdefault(row.summary, number)
        if row.began_at < rows[other].ended_at:
            yield other, number
        if row.ended_at > rows[other].ended_at:
            ends_last[row.summary] = number


def _at_one_time(rows: Sequence[ReportedDowntime]) -> Iterator[tuple[int, int]]:
    """Pair each row with one that began just before it and still lasted. Any further such row is paired with that one."""
    for number, row in enumerate(rows):
        for other in reversed(range(number)):
            if row.began_at - rows[other].began_at > NEAR_SECONDS:
                break
            if row.began_at < rows[other].ended_at:
                yield other, number
                break
