"""Divide the status page's history into local calendar days, and give each service's day a state (pure)."""

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import date, datetime, time, timedelta
from itertools import groupby, pairwise
from zoneinfo import ZoneInfo

from cfa.api.public.impact import Impact, failed_times, was_down
from cfa.statistics.objective import availability
from cfa.uptime.rows import DowntimeRow
from cfa.uptime.timeline import Timeline, Uptime
from fivenines_core.model.spans import Span, subtract, union
from fivenines_core.wire.public_status import Day, State

DAYS = 90
DISRUPTION_SECONDS = 60
"""An outage without an incident disrupts a day if it costs this much."""
BAD_DAY_SECONDS = 300
"""A day that misses the objective with this much downtime is disrupted, however few requests failed at a time."""
type CountsByDay = Mapping[int, tuple[int, int]]
"""Good and bad attempts by the start of the day. A day without attempts is missing."""


@dataclass(frozen=True, slots=True)
class Calendar:
    """Consecutive days. ``midnights`` holds the start of each, and the end of the last."""

    dates: tuple[date, ...]
    midnights: tuple[int, ...]

    def ranges(self) -> list[range]:
        """Return the days as ranges with equal steps, each of which is one query to the collector's ledger.

        A day on which the clocks change gets its own range. A step is at most 24 hours, so a longer day has two.
        """
        ranges = []
        for seconds, run in groupby(pairwise(self.midnights), key=lambda day: day[1] - day[0]):
            days = list(run)
            (start, _), (_, end) = days[0], days[-1]
            ranges.append(range(start, end, seconds if seconds <= 86_400 else seconds // 2))
        return ranges

    def midnight_before(self, at: float) -> int:
        """Return the start of the day that contains ``at``."""
        return self.midnights[bisect_right(self.midnights, at) - 1]

    def touched_by(self, spans: Iterable[Span]) -> set[int]:
        """Return the indexes of the days that overlap one of the spans."""
        indexes: set[int] = set()
        for start, end in spans:
            first_day = max(0, bisect_right(self.midnights, start) - 1)
            day_after_last = min(len(self.dates), bisect_left(self.midnights, end))
            indexes.update(range(first_day, day_after_last))
        return indexes


def calendar_until(at: float, time_zone: str) -> Calendar:
    """Return the :data:`DAYS` days that end with the one containing ``at``."""
    zone = ZoneInfo(time_zone)
    today = datetime.fromtimestamp(at, zone).date()
    # Tomorrow is included, because its midnight is the end of today.
    dates = [today + timedelta(days=offset) for offset in range(1 - DAYS, 2)]
    return Calendar(tuple(dates[:-1]), tuple(int(datetime.combine(day, time(), zone).timestamp()) for day in dates))


def service_days(
    calendar: Calendar,
    counts: CountsByDay,
    objective: float,
    impacts: Sequence[Impact],
    maintenance: Sequence[Span],
    *,
    timeline: Timeline | None,
    common: Timeline | None = None,
    healthy: Iterable[Span] = (),
) -> tuple[Day, ...]:
    """Return a service's days, each with its state and its figures.

    A day that misses the objective without an incident or a disruption is shown as "maintenance" if it had any, and
    otherwise as "degraded".

    Without a ``timeline``, as for the store, a day is judged by its counts.
    ``common`` is the timeline without any maintenance of single tenants, of which other customers must not learn.
    ``healthy`` holds the times in which a service without probes, a job, is known to have worked.
    """
    # ``disrupted``, ``degraded``, ``maintained`` and ``operational`` are sets of indexes into the calendar.
    general = [impact for impact in impacts if impact.is_outage and not impact.is_limited_to_parts]
    disrupted = calendar.touched_by((failure.start, failure.end) for impact in general for failure in impact.unplanned)
    degraded = calendar.touched_by((failure.start, failure.end) for impact in impacts for failure in impact.unplanned)
    if timeline:
        # An outage in a log's past had no incident, but was no less of a disruption.
        rows = timeline.outage_rows(calendar.midnights[0], calendar.midnights[-1])
        down = [row for row in rows if not row.incident and was_down(row, DISRUPTION_SECONDS)]
        down += recorded_rows(rows)
        disrupted |= calendar.touched_by(subtract(failed_times(down, timeline), union(maintenance)))
    maintained, operational = calendar.touched_by(maintenance), calendar.touched_by(healthy)

    def state_of(index: int, ratio: float | None, planned_seconds: float) -> State:
        if index in disrupted:
            return "disrupted"
        if index in degraded:
            return "degraded"
        if ratio is None:
            return "operational" if index in operational else "no_data"
        if ratio >= objective:
            return "maintenance" if planned_seconds else "operational"
        return "maintenance" if index in maintained else "degraded"

    days = []
    for index, (start, end) in enumerate(pairwise(calendar.midnights)):
        ratio = availability(*counts.get(start, (0, 0)))
        figures = timeline.uptime(start, end, objective) if timeline else Uptime()
        of_everybody = common.uptime(start, end, objective) if common else figures
        if timeline and is_bad_day(figures, timeline.uptime, (start, end), objective, maintenance):
            disrupted.add(index)
        state = state_of(index, figures.uptime if timeline else ratio, of_everybody.planned_downtime_seconds)
        days.append(Day(calendar.dates[index], state, ratio, figures.uptime, figures.downtime_seconds))
    return tuple(days)


def recorded_rows(rows: Iterable[DowntimeRow]) -> list[DowntimeRow]:
    """Return the rows of recorded downtime that counts. An operator has called it an outage, however short it is."""
    return [row for row in rows if row.kind == "recorded" and row.downtime_seconds]


def is_bad_day(
    figures: Uptime,
    uptime_of: Callable[[float, float, float], Uptime],
    day: Span,
    objective: float,
    maintenance: Sequence[Span] = (),
) -> bool:
    """Return whether a day missed the objective, with :data:`BAD_DAY_SECONDS` of downtime outside its maintenance.

    ``figures`` are those of the whole day, and ``uptime_of`` gives them for some of it.
    """
    if figures.uptime_verdict != "missed":
        return False
    unplanned = subtract([day], union(maintenance))
    seconds = sum(uptime_of(start, end, objective).downtime_seconds or 0.0 for start, end in unplanned)
    return seconds >= BAD_DAY_SECONDS
