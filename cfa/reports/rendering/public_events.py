"""List a service's outages, exclusions and planned work for its customers (pure)."""

from collections.abc import Iterable, Iterator, Sequence
from math import ceil, inf
from typing import NamedTuple

from cfa.contracts.interval_outages import MAX_OUTAGES
from cfa.reports.model.period import Period
from cfa.reports.model.report import Report, ReportedDowntime, ServiceUptime
from cfa.reports.rendering import wording
from cfa.reports.rendering.accounts import is_scattered
from cfa.reports.rendering.public_durations import DurationFormat
from fivenines_core.model import uptime_wording
from fivenines_core.model.contracts import Counting
from fivenines_core.model.formatting import plural


class Event(NamedTuple):
    """One row. Its ``notes`` are what operators have written for customers, and ``basis`` what it rests on.

    ``lasted`` is the time from its start to its end, and ``downtime`` as much of it as counts or was left out. If a
    contract combines several ``services``, the row names those that it is about.
    """

    what: str
    when: str = ""
    lasted: str = ""
    downtime: str = ""
    notes: tuple[str, ...] = ()
    basis: str = ""
    services: str = ""
    began_at: float = inf  # a sum of several events comes last


def merged_events(titles: Iterable[str], events_of_each: Iterable[Sequence[Event]]) -> list[Event]:
    """Return the events of several services in order of time. One that is the same for some of them stands once."""
    services: dict[Event, list[str]] = {}
    for title, events in zip(titles, events_of_each, strict=True):
        for event in events:
            services.setdefault(event, []).append(title)
    rows = []
    for event, names in services.items():
        downtime = f"{event.downtime} each" if event.downtime and len(names) > 1 else event.downtime
        rows.append(event._replace(services=", ".join(names), downtime=downtime))
    return sorted(rows, key=lambda row: row.began_at)


def counted_events(report: Report, line: ServiceUptime, durations: DurationFormat, most: int) -> list[Event]:
    """Return rows that add up to the downtime: the ``most`` longest outages, the others, and the scattered failures."""
    rows = [row for row in report.downtime if row.service == line.service and row.downtime_seconds]
    by_length = sorted((row for row in rows if not is_scattered(row)), key=lambda row: -row.downtime_seconds)
    listed = sorted(by_length[:most], key=lambda row: row.began_at)
    events = [_outage(row, report) for row in listed]
    seconds = [row.downtime_seconds for row in listed]
    summed = {
        plural(len(by_length[most:]), "shorter outage"): by_length[most:],
        _name_of_the_rest(report, line, len(by_length)): list(filter(is_scattered, rows)),
    }
    for what, group in summed.items():
        if group:
            events.append(Event(what, basis=_basis(group)))
            seconds.append(sum(row.downtime_seconds for row in group))
    # The durations are filled in last, because they are rounded together so that they add up to the total.
    texts = durations.pieces(seconds, line.downtime_seconds or 0.0)
    return [event._replace(downtime=text) for event, text in zip(events, texts, strict=True)]


def why_counts_differ(report: Report, line: ServiceUptime) -> Iterator[str]:
    """Yield what explains that some of a line's outages count for less or more time than they lasted."""
    outages = [row for row in report.downtime if row.service == line.service and not is_scattered(row)]
    excesses = [round(row.downtime_seconds) - (round(row.ended_at) - round(row.began_at)) for row in outages]
    counting = report.contract.counting if report.contract else Counting()
    if any(seconds < 0 for seconds in excesses):
        causes = ["the service still worked in part"]
        if counting.interval and counting.uptime_from != ("checks",):
            causes.append("there were no requests for a while")
        if not report.counts_all_time:
            causes.append("some of it lay outside the agreed hours")
        if line.planned_downtime_seconds or line.excluded_downtime_seconds:
            causes.append("some of it is not counted")
        yield f"An outage counts for less than it lasted if {', or if '.join(causes)}."
    if any(seconds > 0 for seconds in excesses):
        yield "By the rule below, an outage can count for longer than it lasted, which is in your favour."
    if line.members and round(line.downtime_seconds or 0.0) > ceil(
        sum(each.downtime_seconds or 0.0 for each in line.members)
    ):
        yield "Failures that are too short to count for one service do count if another service fails next."


def _name_of_the_rest(report: Report, line: ServiceUptime, outage_count: int) -> str:
    """Name the downtime that is in no outage. A combined contract or one by intervals lists only its longest outages."""
    is_by_intervals = report.contract and report.contract.counting.interval
    if (is_by_intervals or line.members) and outage_count == MAX_OUTAGES:
        return "Shorter outages and occasional errors"
    return "Occasional errors"


def _outage(row: ReportedDowntime, report: Report) -> Event:
    what = {"recorded": "Outage, entered by hand", "counted": "Failed requests"}.get(row.kind, "Outage")
    when = _times(row.began_at, row.ended_at, report.span)
    if row.is_ongoing:
        when += ", and not over then"
    notes = (*row.public_reason.splitlines(), *row.updates)
    lasted = _lasted(row.began_at, row.ended_at)
    services = _titles(row.services, report)
    return Event(what, when, lasted, notes=notes, basis=_basis([row]), services=services, began_at=row.began_at)


def _titles(names: Iterable[str], report: Report) -> str:
    return ", ".join(map(report.title_of, names))


def _basis(rows: Sequence[ReportedDowntime]) -> str:
    remarks = uptime_wording.basis(
        failed=sum(row.failed_requests or 0 for row in rows),
        estimated_seconds=sum(row.estimated_downtime_seconds for row in rows),
        downtime_seconds=sum(row.downtime_seconds for row in rows),
    )
    return ", ".join(remarks)


def uncounted_events(report: Report, line: ServiceUptime, durations: DurationFormat, most: int) -> list[Event]:
    """Return the exclusions, each with the downtime that it takes out, and then the times of planned work.

    The downtime during planned work is not given for each time, but as one sum in a last row.
    """
    events = []
    for row in report.exclusions:
        if row.service == line.service:
            when = _times(row.began_at, row.ended_at, report.span)
            lasted = _lasted(row.began_at, row.ended_at)
            notes = (row.public_reason,) if row.public_reason else ()
            downtime = durations.downtime(row.downtime_seconds)
            services = _titles(row.services, report)
            event = Event("Excluded by us", when, lasted, downtime, notes, services=services, began_at=row.began_at)
            events.append(event)
    for start, end in sorted({span for each in line.single_lines for span in each.planned}):
        services = _titles((each.service for each in line.members if (start, end) in each.planned), report)
        when = _times(start, end, report.span)
        events.append(Event("Planned maintenance", when, _lasted(start, end), services=services, began_at=start))
    if len(events) > most:
        events[most:] = [Event(f"{len(events) - most:,} more")]
    if line.planned_downtime_seconds:
        downtime = durations.downtime(line.planned_downtime_seconds)
        events.append(Event("Down during planned maintenance", downtime=downtime))
    return events


def _lasted(start: float, end: float) -> str:
    return wording.exact(round(end) - round(start))


def _times(start: float, end: float, period: Period) -> str:
    """Return text such as ``4 Feb 09:40 to 09:50``, with seconds if either time has some."""
    first = period.local(round(start))
    last = period.local(round(end))
    clock = "%H:%M:%S" if first.second or last.second else "%H:%M"
    if first.utcoffset() != last.utcoffset():
        clock += " %Z"
    last_day = "" if first.date() == last.date() else f"{last.day} {last:%b} "
    return f"{first.day} {first:%b} {first.strftime(clock)} to {last_day}{last.strftime(clock)}"
