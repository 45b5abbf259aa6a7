"""Work out what a status page says about one part of a service, such as a tenant (pure).

All tenants share their service's incidents. So the state, the times and the figures of a part come from its own
timeline, and an incident only groups its outages.
"""

from collections import defaultdict
from collections.abc import Collection, Sequence
from math import ceil, inf

from cfa.api.public.days import service_days
from cfa.api.public.impact import MAX_GAP_SECONDS, Failure, Impact, affects_customers, outage_seconds, planned_spans
from cfa.api.public.service_line import PUBLIC_STATES, Line, first_day_if_recent
from cfa.api.public.situation import Situation
from cfa.api.public.windows import PageWindows
from cfa.incidents.incident import Incident
from cfa.incidents.maintenance import Window
from cfa.parts.state import part_state
from cfa.statistics.spans import Span, insert, subtract, union
from cfa.uptime.timeline import DowntimeRow, Uptime
from fivenines_core.model.inventory import BUDGET_SECONDS
from fivenines_core.model.subject import owner_of, part_of
from fivenines_core.wire import public_status as public


class PartLineBuilder:
    """Builds the line of a part, such as ``api/acme``, whose service is configured."""

    def __init__(self, situation: Situation, windows: PageWindows, name: str) -> None:
        self._situation = situation
        self._windows = windows
        self._name = name
        self._service = owner_of(name)
        part = part_of(name)
        book = situation.parts_of(self._service)
        facts = situation.board.facts_of(situation.numbers[self._service])
        self._measured = part_state(situation.evaluator, facts, part, has_requests=book.has_requests(part))
        self._timeline = book.timeline(part)
        self._outages = [row for row in self._timeline.rows(*book.period) if row.kind == "outage"]

    def build(self) -> Line:
        """Return the line."""
        situation = self._situation
        inventory = situation.config.inventory
        objective = inventory.services[self._service].objective
        impacts = self._impacts()
        # Without the ledger's counts, the figures would lack the scattered failures.
        has_counts = situation.part_counts is not None and situation.part_counts.includes(self._name)
        timeline = self._timeline if has_counts else None
        end = ceil(situation.at)
        figures = timeline.uptime(end - BUDGET_SECONDS, end, objective) if timeline else Uptime()
        maintained = [(window.start, min(window.end, situation.at)) for window in self._windows.started[self._name]]
        days = service_days(situation.calendar, {}, objective, list(impacts.values()), maintained, timeline=timeline)
        service = public.Service(
            name=self._name,
            title=inventory.title_of(self._service),
            state=self._state(impacts.values()),
            has_uptime=True,
            uptime=figures.uptime,
            uptime_estimated=figures.uptime_estimated,
            uptime_meets_objective=None if figures.uptime is None else figures.uptime >= objective,
            downtime_seconds=figures.downtime_seconds,
            planned_downtime_seconds=figures.planned_downtime_seconds,
            watched_since=first_day_if_recent(days, [day for day in days if day.uptime is not None]),
            days=days,
        )
        return Line(service, impacts)

    def _state(self, impacts: Collection[Impact]) -> public.State:
        is_in_window = any(window.contains(self._situation.at) for window in self._windows_on_all_of_it())
        is_planned = is_in_window or any(impact.is_planned for impact in impacts)
        if is_planned and not any(impact.is_ongoing for impact in impacts):
            return "maintenance"
        return PUBLIC_STATES[self._measured]

    def _windows_on_all_of_it(self) -> list[Window]:
        """Return the windows on this part or its service that are not limited to a zone or a check."""
        scope = self._situation.evaluator.triage.expand_scope({"table": self._name})
        return [window for window in self._windows.started[self._name] if window.mute.covers(scope)]

    def _impacts(self) -> dict[str, Impact]:
        """Return the effects of the incidents in which this part has had an outage of its own."""
        by_incident: dict[str | None, list[DowntimeRow]] = defaultdict(list)
        for outage in self._outages:
            by_incident[outage.incident].append(outage)
        incidents = [each for each in self._situation.incidents_of[self._service] if each.id in by_incident]
        return {each.id: self._impact(each, by_incident[each.id]) for each in incidents if affects_customers(each)}

    def _impact(self, incident: Incident, outages: Sequence[DowntimeRow]) -> Impact:
        at = self._situation.at
        failed: list[Span] = []
        for outage in outages:
            for stretch in self._timeline.outage_stretches(outage.began_at, outage.ended_at):
                insert(failed, stretch.start, stretch.end, MAX_GAP_SECONDS)
        is_open = incident.state == "open" and self._goes_on(outages[-1])
        if is_open:
            insert(failed, outages[-1].ended_at, inf, MAX_GAP_SECONDS)
        unplanned = [
            Failure(since, until, outage_seconds(self._timeline, since, min(until, at + 1)))
            for since, until in subtract(failed, self._planned_times(incident, outages[0].began_at))
        ]
        affected = incident.affected_service(self._service)
        return Impact(
            service=self._name,
            is_outage=incident.severity == "page" and (affected is None or affected.was_due),
            is_open=is_open,
            is_planned=is_open and all(failure.end < inf for failure in unplanned),
            unplanned=unplanned,
        )

    def _goes_on(self, outage: DowntimeRow) -> bool:
        if self._measured == "ok":
            return False
        # A tenant with few requests still fails when its last failed one is minutes old.
        is_latest = outage.ended_at == max(each.ended_at for each in self._outages)
        return outage.is_ongoing or (is_latest and self._measured == "failing")

    def _planned_times(self, incident: Incident, since: float) -> list[Span]:
        at = self._situation.at
        until = incident.closed_at or inf
        during = [each for each in self._windows.started[self._name] if each.start < until and since < each.end]
        planned = planned_spans(incident, self._service, during, self._situation.evaluator.triage.expand_scope, at)
        # Another tenant's failure takes the incident out of a window on this part, which still covers the part.
        for window in self._windows_on_all_of_it():
            if window.mute.severity == "page":
                planned.append((window.start // 1, inf if window.contains(at) else ceil(window.end)))
        return union([*planned, *self._windows.follow(incident, self._name)])
