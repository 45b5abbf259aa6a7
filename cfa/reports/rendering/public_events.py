"""List a service's outages, exclusions and planned work for its customers (pure)."""

from collections.abc import Sequence
from typing import NamedTuple

from cfa.contracts.interval_figure import MAX_OUTAGES
from cfa.reports.model.period import Period
from cfa.reports.model.report import Downtime, Report, ServiceUptime
from cfa.reports.rendering import wording
from cfa.reports.rendering.accounts import is_partial, is_scattered, public_notes
from cfa.reports.rendering.public_durations import Durations
from fivenines_core.model import uptime_wording
from fivenines_core.model.contracts import Counting


class Event(NamedTuple):
    """One row. Its ``notes`` are what operators have written for customers, and ``basis`` what it rests on."""

    what: str
    when: str
    duration: str
    notes: tuple[str, ...] = ()
    basis: str = ""


def counted_events(report: Report, line: ServiceUptime, durations: Durations, most: int) -> list[Event]:
    """Return rows that add up to the downtime: the ``most`` longest outages, the others, and the scattered failures."""
    rows = [row for row in report.downtime if row.service == line.service and row.downtime_seconds]
    by_length = sorted((row for row in rows if not is_scattered(row)), key=lambda row: -row.downtime_seconds)
    listed = sorted(by_length[:most], key=lambda row: row.began_at)
    events = [_outage(row, report) for row in listed]
    seconds = [row.downtime_seconds for row in listed]
    summed = {
        wording.counted(len(by_length[most:]), "shorter outage"): by_length[most:],
        _name_of_the_rest(report, len(by_length)): list(filter(is_scattered, rows)),
    }
    for what, group in summed.items():
        if group:
            events.append(Event(what, when="", duration="", basis=_basis(group)))
            seconds.append(sum(row.downtime_seconds for row in group))
    # The durations are filled in last, because they are rounded together so that they add up to the total.
    texts = durations.pieces(seconds, line.downtime_seconds or 0.0)
    return [event._replace(duration=text) for event, text in zip(events, texts, strict=True)]


def _name_of_the_rest(report: Report, outage_count: int) -> str:
    """Name the downtime that is in no outage. A contract by intervals lists only its longest outages."""
    counting = report.contract.counting if report.contract else Counting()
    if counting.down_at:
        return "Further down minutes" if counting.interval == "1m" else "Further down intervals"
    if counting.interval and outage_count == MAX_OUTAGES:
        return "Further failures"
    return "Scattered failed requests"


def _outage(row: Downtime, report: Report) -> Event:
    what = "Partial outage" if is_partial(row) else "Outage"
    if row.kind == "recorded":
        what = "Recorded downtime"
    elif not row.is_recorded:
        what = "Outage (estimated)" if row.kind == "estimated" else "Failed requests"
    when = _times(row.began_at, row.ended_at, report.span)
    if row.is_ongoing:
        when += ", and not over then"
    return Event(what, when, duration="", notes=public_notes(row), basis=_basis([row]))


def _basis(rows: Sequence[Downtime]) -> str:
    remarks = uptime_wording.basis(
        failed=sum(row.failed_requests or 0 for row in rows),
        estimated_seconds=sum(row.estimated_downtime_seconds for row in rows),
        downtime_seconds=sum(row.downtime_seconds for row in rows),
    )
    return ", ".join(remarks)


def uncounted_events(report: Report, line: ServiceUptime, durations: Durations, most: int) -> list[Event]:
    """Return the exclusions with the downtime that they take out, and then the planned work with its length."""
    events = []
    for row in report.exclusions:
        if row.service == line.service:
            when = _times(row.began_at, row.ended_at, report.span)
            notes = (row.public_reason,) if row.public_reason else ()
            events.append(Event("Excluded", when, durations.downtime(row.downtime_seconds), notes))
    for start, end in line.planned:
        events.append(Event("Planned work", _times(start, end, report.span), wording.exact(end - start)))
    if len(events) > most:
        events[most:] = [Event(f"{len(events) - most:,} more", when="", duration="")]
    if line.planned_downtime_seconds:
        duration = durations.downtime(line.planned_downtime_seconds)
        events.append(Event("Down during planned work", when="", duration=duration))
    return events


def _times(start: float, end: float, period: Period) -> str:
    """Return text such as ``4 Feb 09:40:00 to 09:50:00``."""
    first = period.local(round(start))
    last = period.local(round(end))
    have_clocks_changed = first.utcoffset() != last.utcoffset()
    clock = "%H:%M:%S %Z" if have_clocks_changed else "%H:%M:%S"
    last_day = "" if first.date() == last.date() else f"{last.day} {last:%b} "
    return f"{first.day} {first:%b} {first.strftime(clock)} to {last_day}{last.strftime(clock)}"
