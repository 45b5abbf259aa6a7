"""Word the status page's summary for customers, the same way on the page, in the feed and on badges (pure)."""

import re
import unicodedata
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from datetime import date, datetime
from zoneinfo import ZoneInfo

from msgspec import UNSET

from fivenines_core.model import uptime_wording
from fivenines_core.model.formatting import duration, join_names, uptime_percent, zone_name
from fivenines_core.wire.public_status import (
    CountedOutage,
    Day,
    Exclusion,
    Incident,
    Maintenance,
    Notice,
    Outage,
    RecordedDowntime,
    ReportedLine,
    Service,
    Summary,
)

STATES: Mapping[str, str] = {
    "operational": "Operational",
    "degraded": "Degraded",
    "disrupted": "Disrupted",
    "maintenance": "Maintenance",
    "no_data": "No data",
    "not_counted": "Not counted",
    "notice": "See notice",
    "ongoing": "Ongoing",
    "unknown": "May have ended",
    "resolved": "Resolved",
    "closed": "Closed",
    "some_customers": "Some customers are affected",
    "some_requests": "Some requests fail",
    "scheduled": "Scheduled",
    "in_progress": "In progress",
    "completed": "Completed",
    "cancelled": "Cancelled",
}
HEADLINES: Mapping[str, str] = {
    "operational": "All services are operational",
    "degraded": "Service is degraded",
    "disrupted": "There is a disruption",
    "maintenance": "Maintenance is in progress",
    "no_data": "The status is not fully known",
    "notice": "Please see the notice below",
}
VERDICTS: Mapping[str | None, str] = {"met": "Target met", "missed": "Target missed", None: "No verdict"}
REPEATS: Mapping[str, str] = {"daily": "Repeats daily", "weekdays": "Repeats on weekdays", "weekly": "Repeats weekly"}
MAX_NAMES = 4
MAX_NAMES_IN_BANNER = 12
OLD_COUNTS_SECONDS = 60.0
TOTAL_OUTAGE_SHARE = 0.9
"""An outage is called partial if less than this share of its duration counts as downtime."""
MAX_OUTAGE_LINES = 10
_INVALID_IN_XML = re.compile("[^\t\n\r\x20-\x7e\xa0-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]")


def printable(text: str) -> str:
    """Replace control characters, which XML cannot hold even as references."""
    return _INVALID_IN_XML.sub("\ufffd", text)


def text_width(text: str) -> int:
    """Estimate a badge text's width in pixels. East Asian wide (W) and full-width (F) letters are as wide as an M."""
    return sum(12 if unicodedata.east_asian_width(letter) in "WF" or letter in "MWmw%" else 7 for letter in text)


def short_date(day: date) -> str:
    """Format a date as ``26 Dec``."""
    return f"{day.day} {day:%b}"


def long_date(day: date) -> str:
    """Format a date as ``26 December 2026``."""
    return f"{day.day} {day:%B %Y}"


def no_incidents_text(summary: Summary) -> str:
    """Return what stands in place of an empty list of incidents. It must not deny the downtime that the days show."""
    # A log's past has outages, but no incidents.
    if any(day.downtime_seconds for service in summary.services for day in service.days):
        return "The days above include downtime for which no incident is listed."
    return f"No incidents recorded {incident_period(summary)}."


def incident_period(summary: Summary) -> str:
    """Name the time that the list of past incidents covers. It is shorter if all the services are new."""
    starts = [start for start in map(_first_watched_day, summary.services) if start]
    if starts and len(starts) == len(summary.services):
        return f"since {short_date(min(starts))}"
    return "in the last 90 days"


def _first_watched_day(service: Service) -> date | None:
    """Return the day on which a service's data begins, or None if that is unknown or not within its days."""
    if service.watched_since:
        return service.watched_since
    # ``watched_since`` is set for only 30 days, and the days reach back further.
    if service.days and service.days[0].state == "no_data":
        return next((day.date for day in service.days if day.state not in ("no_data", "not_counted")), None)
    return None


def period(service: Service) -> str:
    """Name the time that a service's figures cover. It has a ``period`` only if they follow a contract."""
    if service.period is not UNSET:
        days = f"for {short_date(service.period.first_day)} – {short_date(service.period.last_day)}"
        if service.watched_since and service.watched_since > service.period.first_day:
            return f"{days}, watched since {short_date(service.watched_since)}"
        return days
    return "in the last 30 days" if service.watched_since is None else f"since {short_date(service.watched_since)}"


def shown_state(state: str, *, has_notice: bool) -> str:
    """Return the state to show. Checks miss some outages, so a notice overrules their all-clear."""
    return "notice" if has_notice and state == "operational" else state


def headline(summary: Summary, state: str) -> str:
    """Return the banner's text for the shown ``state``.

    A degraded service may be ``limited_to`` some customers or some requests. If all the degraded services are limited
    in the same way, the banner says that instead.
    """
    limits = {service.limited_to for service in summary.services if service.state == "degraded"}
    if state == "degraded" and len(limits) == 1 and (limited_to := limits.pop()):
        return STATES[limited_to]
    return HEADLINES[state]


def failing(summary: Summary) -> list[str]:
    """Return the services that the banner names: the disrupted ones, and then the degraded ones."""
    return [each.name for state in ("disrupted", "degraded") for each in summary.services if each.state == state]


def has_old_counts(summary: Summary) -> bool:
    """Return True if some figures are so much older than the states that the page must give their time."""
    if summary.counted_at is None:
        return False
    return (summary.at - summary.counted_at).total_seconds() > OLD_COUNTS_SECONDS


def headline_ratio(service: Service) -> float | None:
    """Return a service's uptime, or its availability if it is not measured in time."""
    return service.uptime if service.has_uptime else service.availability


def _length(seconds: float) -> str:
    return "under 1 s" if seconds < 1 else duration(seconds)


def _downtime(seconds: float | None) -> str:
    return f"down {_length(seconds)}" if seconds else "no downtime"


def headline_figure(service: Service | ReportedLine, ratio: float) -> str:
    """Format a service's :func:`headline_ratio`. Anybody may read a page, so it has no counts of requests."""
    return uptime_wording.all_failed() if service.has_only_failures else uptime_percent(ratio)


def figure_text(service: Service) -> str:
    """Return the words after a service's :func:`headline_figure`."""
    if service.has_only_failures:
        return period(service)
    name = "uptime" if service.has_uptime else "availability"
    if service.uptime_estimated:
        name = "estimated uptime"
    return f"{name} {period(service)}"


def downtime_text(service: Service) -> str:
    """Return a service's downtime, and the planned work that was left out of it."""
    planned = service.planned_downtime_seconds
    excluded = f", excluding {_length(planned)} of planned work" if planned else ""
    text = _downtime(service.downtime_seconds)
    if service.estimated_downtime_seconds:
        text += f" ({uptime_wording.estimated(service.estimated_downtime_seconds, service.downtime_seconds)})"
    return text + excluded


def reported_downtime(line: ReportedLine) -> str:
    """Return the downtime of a report's line."""
    return _downtime(line.downtime_seconds) + (" (estimated)" if line.uptime_estimated else "")


def day_text(day: Day, service: Service) -> str:
    """Describe one day's bar."""
    # An uptime of 0 means that all requests failed, with two exceptions. By a contract, a day can be down although most
    # requests worked. And a day that an operator has recorded as downtime may have had no requests at all.
    follows_contract = service.period is not UNSET
    has_only_failures = day.uptime == 0 and not follows_contract and not _is_recorded(day, service)
    if has_only_failures:
        figure = f", {uptime_wording.all_failed()}, {_downtime(day.downtime_seconds)}"
    elif service.has_uptime:
        figure = (
            "" if day.uptime is None else f", {uptime_percent(day.uptime)} uptime, {_downtime(day.downtime_seconds)}"
        )
    else:
        figure = "" if day.availability is None else f", {uptime_percent(day.availability)}"
    return f"{short_date(day.date)}: {STATES[day.state]}{figure}"


def _is_recorded(day: Day, service: Service) -> bool:
    """Return whether recorded downtime touches a day. Dates in UTC will do, since it matters only for a whole day."""
    return any(each.started_at.date() <= day.date <= each.ended_at.date() for each in service.recorded_downtime)


def days_text(days: Sequence[Day]) -> str:
    """Describe a row of bars for screen readers."""
    counts = Counter(STATES[day.state].lower() for day in days)
    return f"The last {len(days)} days: " + ", ".join(f"{count} {state}" for state, count in counts.items())


def legend(services: Iterable[Service]) -> list[str]:
    """Return the states that the days' bars show, so that a page without a disruption does not speak of one."""
    shown = {day.state for service in services for day in service.days}
    return [state for state in STATES if state in shown]


def _services_by_total(incident: Incident) -> dict[str, list[str]]:
    """Group the services that had several outages by a text such as ``down 5 min in all``."""
    totals: dict[str, list[str]] = {}
    for service in incident.services:
        downtimes = [outage.downtime_seconds for outage in incident.outages if outage.service == service]
        if len(downtimes) > 1 and None not in downtimes:
            total_seconds = sum(filter(None, downtimes))
            totals.setdefault(f"{_downtime(total_seconds)} in all", []).append(service)
    return totals


class Wording:
    """The texts that depend on a summary's service titles and time zone. None of them changes as time passes."""

    def __init__(self, summary: Summary) -> None:
        self._titles = {service.name: service.title for service in summary.services}
        self._time_zone = summary.time_zone

    def time(self, moment: datetime) -> str:
        """Format a time as ``Sat 26 Dec 09:30 CET``."""
        return " ".join(self._parts(moment))

    def span(self, start: datetime, end: datetime) -> str:
        """Format two times, without repeating the day or the zone: ``Sat 26 Dec 09:30 – 10:30 CET``."""
        day, clock, zone = self._parts(start)
        end_day, end_clock, end_zone = self._parts(end)
        if (day, clock, zone) == (end_day, end_clock, end_zone):
            return self.time(start)
        first = f"{day} {clock}" if zone == end_zone else self.time(start)
        last = f"{end_clock} {end_zone}" if day == end_day else self.time(end)
        return f"{first} – {last}"

    def _parts(self, moment: datetime) -> tuple[str, str, str]:
        local = moment.astimezone(ZoneInfo(self._time_zone))
        return f"{local:%a} {short_date(local.date())}", f"{local:%H:%M}", zone_name(local)

    def names(self, services: Iterable[str], limit: int = MAX_NAMES) -> str:
        """Join the titles of some services, and count the rest."""
        titles = [self._titles.get(name, name) for name in services]
        if len(titles) > limit:
            titles[limit - 1 :] = [f"{len(titles) - limit + 1} more"]
        return join_names(titles)

    def incident_title(self, incident: Incident) -> str:
        """Return an incident's title. One without an outage is listed only for its updates."""
        return f"{'Disruption' if incident.outages else 'Notice'}: {self.names(incident.services)}"

    def outage_lines(self, incident: Incident) -> list[str]:
        """Return a line for each outage. Services share a line if their times read the same.

        Once the incident is over, the lines begin with the total downtime of each service that had several outages.
        """
        totals = {} if incident.state == "ongoing" else _services_by_total(incident)
        by_text: dict[str, list[str]] = {}
        for outage in incident.outages:
            by_text.setdefault(self._outage_text(outage), []).append(outage.service)
        outages = [self._line(text, services, incident) for text, services in by_text.items()]
        if len(outages) > MAX_OUTAGE_LINES:
            shown = MAX_OUTAGE_LINES - 1
            outages[shown:] = [f"And {len(outages) - shown} earlier outages"]
        lines = [*(self._line(text, services, incident) for text, services in totals.items()), *outages]
        if incident.state == "closed" and incident.outages:
            lines.append("A recovery was not confirmed")
        return lines

    def _line(self, text: str, services: list[str], incident: Incident) -> str:
        """Put the services' names before a text, unless it is about all of the incident's."""
        if set(services) == set(incident.services):
            return text[0].upper() + text[1:]
        return f"{self.names(dict.fromkeys(services))}: {text}"

    def _outage_text(self, outage: Outage) -> str:
        if outage.ended_at is None:
            return f"since {self.time(outage.started_at)}"
        span = self.span(outage.started_at, outage.ended_at)
        length = _length(outage.duration_seconds or 0.0)
        if outage.downtime_seconds and _length(outage.downtime_seconds) != length:
            # Even a total outage costs a little less than its length, since its first and last counts have successes.
            is_partial = outage.downtime_seconds < TOTAL_OUTAGE_SHARE * (outage.duration_seconds or 0.0)
            kind = "partial outage" if is_partial else "outage"
            return f"{kind}, {span}, counted as {_length(outage.downtime_seconds)} of downtime"
        return f"lasted {length}, {span}"

    def exclusion_line(self, exclusion: Exclusion) -> str:
        """Return an exclusion's downtime and times."""
        return f"Excluded: {_length(exclusion.downtime_seconds)}, {self.span(exclusion.started_at, exclusion.ended_at)}"

    def recorded_line(self, recorded: RecordedDowntime) -> str:
        """Return the length and the times of some recorded downtime."""
        times = self.span(recorded.started_at, recorded.ended_at)
        return f"Recorded downtime: {_length(recorded.downtime_seconds)}, {times}"

    def counted_line(self, outage: CountedOutage) -> str:
        """Return the times of an outage under a contract, and as much of it as counts."""
        seconds = _length(outage.downtime_seconds)
        whose = f" of {self.names(outage.services)}" if outage.services else ""
        if outage.ended_at is None:
            return f"Outage{whose}: since {self.time(outage.started_at)}, counted as {seconds} so far"
        times = self.span(outage.started_at, outage.ended_at)
        if outage.is_recorded:
            return f"Recorded downtime{whose}: {seconds}, {times}"
        return f"Outage{whose}: {times}, counted as {seconds}"

    def notice_title(self, notice: Notice) -> str:
        """Return a notice's title."""
        return f"Notice: {self.names(notice.services)}" if notice.services else "Notice"

    def maintenance_title(self, window: Maintenance) -> str:
        """Return a maintenance window's title."""
        return f"Maintenance: {self.names(window.services)}" if window.services else "Infrastructure maintenance"

    def maintenance_line(self, window: Maintenance) -> str:
        """Return a maintenance window's times, and how it repeats while it still does."""
        repeats = REPEATS.get(window.repeat or "") if window.state in ("scheduled", "in_progress") else None
        return self.span(window.starts_at, window.ends_at) + (f" · {repeats}" if repeats else "")
