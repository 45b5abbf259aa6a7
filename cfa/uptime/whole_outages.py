"""List outages as customers are shown them: one row for each, whoever saw it and however often it paused (pure)."""

from bisect import bisect_left
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from cfa.uptime.episodes import MIN_FAILURES, bad_times_of
from cfa.uptime.pauses import Pauses
from cfa.uptime.rows import DowntimeRow
from cfa.uptime.timeline import Timeline
from fivenines_core.model.spans import Span, clip, length, union
from fivenines_core.wire.recorded_times import RecordedTime

MOSTLY_RECORDED = 0.5
"""An outage is listed as recorded downtime if operators have entered this fraction of its time."""


class WholeOutage(NamedTuple):
    """An outage's row, with all incidents and all of the operators' records in its time. Each may have a public reason."""

    row: DowntimeRow
    incidents: tuple[str, ...]
    records: tuple[RecordedTime, ...]


def with_reasons(row: DowntimeRow, incidents: Iterable[str | None], all_records: Sequence[RecordedTime]) -> WholeOutage:
    """Return an outage whose row names its first incident, and has the public reasons of its records and explanations.

    A *record* is downtime that an operator has entered. The row has the kind ``recorded`` only if the outage has no
    incident, and records cover at least half of its time.
    """
    names = tuple(dict.fromkeys(filter(None, incidents)))
    downtime = (each for each in all_records if each.kind == "downtime")
    records = tuple(each for each in downtime if each.start < row.ended_at and row.began_at < each.end)
    recorded_seconds = length(clip(union((each.start, each.end) for each in records), row.began_at, row.ended_at))
    if records and not names and recorded_seconds >= MOSTLY_RECORDED * (row.ended_at - row.began_at):
        row = row.as_recorded(records[0])
    elif row.kind == "recorded":
        row = replace(row, kind="outage")
    row = replace(row, incident=names[0] if names else None)
    return WholeOutage(row.explained_by(all_records), names, records)


def latest_outages(timeline: Timeline, period: Span, counted: Sequence[Span]) -> Iterator[WholeOutage]:
    """Yield the outages of fivenines' own figure in a period, newest first, with their downtime in the ``counted`` time.

    What was excused of them is left out, as it may be another tenant's.
    """
    rows = [row for row in timeline.outage_rows(*period) if row.downtime_seconds]
    starts = [row.began_at for row in rows]
    records = timeline.evidence.records
    for start, end in reversed(_times_of_outages(rows, timeline, period)):
        # Only the downtime is used, which does not depend on the objective.
        figures = timeline.uptime_in(clip(counted, start, end), objective=1.0)
        if not figures.downtime_seconds:
            continue
        own = rows[bisect_left(starts, start) : bisect_left(starts, end)]
        costliest = max(own, key=lambda each: each.downtime_seconds, default=None)
        row = DowntimeRow(
            service=timeline.service,
            kind=costliest.kind if costliest else "outage",
            began_at=start,
            ended_at=end,
            downtime_seconds=figures.downtime_seconds,
            planned_downtime_seconds=0.0,
            summary=costliest.summary if costliest else "",
            is_ongoing=any(each.is_ongoing for each in own),
            seen_by=costliest.seen_by if costliest else (),
            estimated_downtime_seconds=figures.estimated_downtime_seconds,
            failed_requests=figures.failed_requests,
        )
        yield with_reasons(row, (each.incident for each in own), records)


def _times_of_outages(rows: Sequence[DowntimeRow], timeline: Timeline, period: Span) -> list[Span]:
    """Return the time of each whole outage, in order.

    Rows are joined across pauses in which the service did not show that it had recovered. Failures that have no row
    take part too, because single successes can split an outage into bits that are each too small for a row. Such bits
    alone make an outage if there are several, with ``MIN_FAILURES`` failed requests in all.
    """
    charges = timeline.stages.unexcused
    of_rows = union((row.began_at, row.ended_at) for row in rows)
    of_requests = [(row.began_at, row.ended_at) for row in rows if row.failed_requests]
    of_requests += bad_times_of(charges.of_requests.between(*period))
    failing = union([*of_rows, *of_requests])

    def is_lone(span: Span) -> bool:
        """Return whether it is a single failure outside any row, which may be left off at an outage's edge."""
        return not clip(of_rows, *span) and charges.failed_in(*span) <= 1

    pauses = Pauses(timeline.evidence)
    outages = []
    for whole in pauses.bridged(of_requests, of_rows):
        times = clip(failing, *whole)
        if clip(of_rows, *whole) or (len(times) > 1 and charges.failed_in(*whole) >= MIN_FAILURES):
            outages.append(pauses.without_strays(times, is_lone))
    return outages
