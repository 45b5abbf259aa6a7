"""Take a period's uptime and downtime from the calculator, and join them with their incidents and causes (pure).

Two lists are joined. A service's timeline lists its downtime as *rows*, and an incident lists its services' *outages*.
Each row gets its incident and its causes, and each outage is *charged* with the downtime of its rows. Rows that name no
incident are matched by their time to one that paged.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import asdict, replace
from functools import cache
from itertools import pairwise
from math import inf

from cfa.reports.figures.named_gaps import with_own_gaps
from cfa.reports.figures.sources import source_histories
from cfa.reports.model.incidents import Outage, ReportedIncident
from cfa.reports.model.report import Report, ReportedDowntime, ServiceUptime
from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.rows import DowntimeRow
from cfa.uptime.service_gaps import unexplained_gaps
from cfa.uptime.timeline import ExclusionRow, worst_first
from fivenines_core.model.contracts import allowed_seconds
from fivenines_core.model.grouping import group_by
from fivenines_core.model.inventory import BUDGET_SECONDS
from fivenines_core.model.spans import clip, union
from fivenines_core.wire.deployment import RECENT_SECONDS, Deployment
from fivenines_core.wire.slots import whole_slots

MIN_EXPLAINED = 0.5
"""A needed service is the cause of an outage if it explains more than this fraction of the downtime."""
SIGHTING_SECONDS = 60
"""A new version may first be seen this long after the outage that followed it began, as at the next scrape."""


def add_uptime(
    report: Report, calculator: UptimeCalculator, services: Sequence[str], objective_of: Callable[[str], float]
) -> Report:
    """Return the report with the uptime of ``services``. Unconfigured ones are listed only if they were watched."""
    join = _Join(report, calculator)
    lines = [join.uptime(name, objective_of(name)) for name in services]
    lines = [line for line in lines if line.watched_seconds or calculator.inventory.is_configured(line.service)]
    lines.sort(key=least_budget_first)
    rows = [row for line in lines for row in join.rows(line.service)]
    recorded_rows = defaultdict(list)
    for row in rows:
        if row.is_recorded:
            recorded_rows[row.incident, row.service].append(row)
    incidents = []
    with_uptime = set(services)
    for incident in report.incidents:
        outages = list[Outage]()
        for name in dict.fromkeys(outage.service for outage in incident.outages):
            of_service = incident.outages_of(name)
            if name in with_uptime:
                charged = list(join.charge(of_service, recorded_rows[incident.id, name]))
                of_service = [_with_budget(outage, charged, objective_of(name)) for outage in charged]
            outages += of_service
        incidents.append(replace(incident, outages=tuple(outages)))
    causes = {name: calculator.inventory.title_of(name) for row in rows for name in row.caused_by}
    titles = report.titles | {name: title for name, title in causes.items() if title != name}
    sources = tuple(
        each for line in lines for each in source_histories(calculator, line.service, report.start, report.end)
    )
    exclusions = tuple(row for line in lines for row in join.exclusions(line.service))
    return replace(
        report,
        exclusions=exclusions,
        titles=titles,
        uptime=tuple(lines),
        downtime=tuple(rows),
        incidents=tuple(incidents),
        sources=sources,
    )


def _with_budget(outage: Outage, of_service: Sequence[Outage], objective: float) -> Outage:
    """Complete an outage's cost. ``of_service`` are all of its service's outages in the incident."""
    if outage.cost is None:
        return outage
    # An outage with a title of its own is listed by itself. Any other stands for its whole episode.
    seconds = outage.recorded_seconds if outage.title else outage.cost.seconds
    if seconds is None:
        seconds = sum(each.recorded_seconds for each in of_service if each.episode == outage.episode)
    budget_seconds = allowed_seconds(objective, BUDGET_SECONDS)
    return replace(outage, cost=replace(outage.cost, seconds=seconds, budget_seconds=budget_seconds))


def least_budget_first(line: ServiceUptime) -> tuple[bool, bool, float]:
    """Return a key that sorts the worst service first, and removed ones last."""
    return line.removed, *worst_first(line)


def _title_during(incident: ReportedIncident, row: DowntimeRow) -> str:
    """Return the title that an incident had at the time of a row."""
    during = [outage for outage in incident.outages_of(row.service) if outage.overlaps(row.began_at, row.ended_at)]
    return "; ".join(dict.fromkeys(map(incident.title_during, during))) or incident.title or incident.summary


def _turns(outages: dict[int, Outage]) -> list[tuple[float, int]]:
    """Return the times at which the downtime passes to another outage, each with that outage's number.

    ``outages`` may overlap, and are given by number, oldest first. Downtime is charged to the one that began last. If
    outage 0 lasts from 100 to 900, and outage 1 from 300 to 500, the turns are (100, 0), (300, 1) and (500, 0).
    """
    turns = [(outage.began_at // 1, number) for number, outage in outages.items()]
    for outage in outages.values():
        if outage.ended_at is not None:
            _, end = whole_slots(outage.began_at, outage.ended_at)
            going_on = [number for number, each in outages.items() if each.began_at < end < (each.ended_at or inf)]
            if going_on:
                turns.append((end, going_on[-1]))
    return sorted(turns)


class _Join:
    """Matches the calculator's downtime with the report's incidents, within the report's period."""

    def __init__(self, report: Report, calculator: UptimeCalculator) -> None:
        self._calculator = calculator
        self._timeline = cache(calculator.timeline)
        self._span = (report.start, report.end)
        self._zone = report.time_zone
        self._deployments = group_by(calculator.record.deployments, lambda each: each.service)
        self._incidents = {incident.id: incident for incident in report.incidents}
        self._failures: dict[str, list[Outage]] = defaultdict(list)
        for outage in report.outages:
            incident = self._incidents[outage.incident]
            if incident.severity == "page" and incident.category == "availability" and not incident.is_job:
                self._failures[outage.service].append(outage)

    def uptime(self, service: str, objective: float) -> ServiceUptime:
        timeline = self._timeline(service)
        figures = timeline.uptime(*self._span, objective)
        line = ServiceUptime(
            **asdict(figures),
            service=service,
            objective=objective,
            removed=self._is_removed(service),
            planned=tuple(clip(timeline.planned, *self._span)),
        )
        return with_own_gaps(
            line, unexplained_gaps(self._calculator, timeline, self._span, self._zone), timeline.watched
        )

    def exclusions(self, service: str) -> list[ExclusionRow]:
        return self._timeline(service).exclusions(*self._span)

    def _is_removed(self, service: str) -> bool:
        """Return whether a service is neither configured here, nor checked by a canary with its own configuration."""
        calculator = self._calculator
        if not calculator.inventory.services or calculator.inventory.is_configured(service):
            return False
        watched = calculator.record.watched.services.get(service)
        # ``watched`` lists (start, end) pairs. If the last one has ended, no results arrive any more.
        return not watched or watched[-1][1] < calculator.at

    def rows(self, service: str) -> Iterator[ReportedDowntime]:
        """Yield a service's rows of downtime, with their incidents and causes."""
        rows = self._timeline(service).rows(*self._span)
        incidents_with_rows = {incident.id for row in rows if (incident := self._incident_of(row))}
        for row in rows:
            reported = ReportedDowntime(**asdict(row))
            incident = self._incident_of(row) if reported.is_recorded else self._page_during(row)
            # A "counted" row has the failed requests outside recorded outages. It belongs to a page only if that page
            # has no recorded outage at all.
            is_scattered = row.kind == "counted" and (incident is None or incident.id in incidents_with_rows)
            if is_scattered:
                yield reported
                continue
            reported = replace(reported, caused_by=self._causes(row), deployment=self._deployment_before(row))
            if incident:
                summary = row.summary or _title_during(incident, row)
                reported = replace(reported, incident=incident.id, summary=summary, updates=incident.updates)
            yield reported

    def _deployment_before(self, row: DowntimeRow) -> Deployment | None:
        """Return the service's latest deployment in the half hour before an outage, if there is one."""
        of_service = self._deployments.get(row.service, ())
        recent = (each for each in of_service if -RECENT_SECONDS <= each.at - row.began_at <= SIGHTING_SECONDS)
        # One from after the start may be the rollback, so it is named only if there was none before.
        return min(recent, key=lambda each: (each.at > row.began_at, abs(each.at - row.began_at)), default=None)

    def _incident_of(self, row: DowntimeRow) -> ReportedIncident | None:
        """Return a row's incident or, if that was merged into another, the other one."""
        if row.kind == "outage" and not row.incident and "checks" not in row.seen_by:
            return self._page_during(row)  # only the counts show this outage, so no record names its incident
        incident = self._incidents.get(row.incident or "")
        return self._incidents.get(incident.folded_into or "", incident) if incident else None

    def _page_during(self, row: DowntimeRow) -> ReportedIncident | None:
        during = (outage for outage in self._failures[row.service] if outage.overlaps(row.began_at, row.ended_at))
        return next((self._incidents[outage.incident] for outage in during), None)

    def _causes(self, row: DowntimeRow) -> tuple[str, ...]:
        """Return the needed services that were down too, except those that one of the others explains."""
        dependencies_of = self._calculator.inventory.dependencies_of
        down = {name for name in dependencies_of(row.service) if self._explains(name, row)}
        return tuple(sorted(name for name in down if not dependencies_of(name) & down))

    def _explains(self, needed: str, row: DowntimeRow) -> bool:
        """Return whether a needed service failed badly enough, and at the right time, to explain most of a row."""
        least_seconds = MIN_EXPLAINED * row.downtime_seconds
        if self._downtime(needed, row.began_at, row.ended_at) <= least_seconds:
            return False
        failures = self._timeline(needed).rows(row.began_at, row.ended_at)
        times = union((failure.began_at, failure.ended_at) for failure in failures)
        return sum(self._downtime(row.service, start, end) for start, end in times) > least_seconds

    def _downtime(self, service: str, start: float, end: float) -> float:
        """Return all downtime, planned and excluded too. It does not depend on the objective, so any will do."""
        uptime = self._timeline(service).uptime(start, end, objective=1.0)
        return (uptime.downtime_seconds or 0.0) + uptime.planned_downtime_seconds + uptime.excluded_downtime_seconds

    def charge(self, outages: Sequence[Outage], rows: Sequence[ReportedDowntime]) -> Iterator[Outage]:
        """Yield a service's ``outages`` in one incident, each with its share of the downtime of the ``rows``.

        An outage's number is its index in ``outages``. Those outside the period get no downtime.
        """
        oldest_first = sorted(enumerate(outages), key=lambda item: item[1].began_at)
        inside = {number: outage for number, outage in oldest_first if outage.overlaps(*self._span)}
        if rows and len(inside) > 1:
            rows_by_number = self._rows_by_turn(inside, rows[0])
        else:
            rows_by_number = {number: list(rows) for number in inside}
        for number, outage in enumerate(outages):
            own = rows_by_number.get(number, [])
            yield replace(
                outage,
                downtime_seconds=sum((row.downtime_seconds for row in own), 0.0),
                planned_downtime_seconds=sum((row.planned_downtime_seconds for row in own), 0.0),
                excluded_downtime_seconds=sum((row.excluded_downtime_seconds for row in own), 0.0),
                estimated_downtime_seconds=sum((row.estimated_downtime_seconds for row in own), 0.0),
                failed_requests=sum(row.failed_requests for row in own),
            )

    def _rows_by_turn(self, outages: dict[int, Outage], any_row: DowntimeRow) -> dict[int, list[DowntimeRow]]:
        """Cut the period at the outages' :func:`_turns`, and return the incident's rows in the turns of each outage.

        The timeline is asked again for each turn, as one row may span several. ``any_row`` is one of the incident's
        rows, and serves only to name the incident and the service.
        """
        start, end = self._span
        turns = _turns(outages)
        # The first turn begins with the period, so that no downtime is left out.
        edges = (start, *(min(end, max(start, at)) for at, _ in turns[1:]), end)
        incident = self._incident_of(any_row)
        timeline = self._timeline(any_row.service)
        rows: dict[int, list[DowntimeRow]] = defaultdict(list)
        for (_, number), span in zip(turns, pairwise(edges), strict=True):
            rows[number] += [row for row in timeline.rows(*span) if self._incident_of(row) is incident]
        return rows
