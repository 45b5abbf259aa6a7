"""Work out what a status page says about one part of a service, such as a tenant (pure).

All tenants share their service's incidents. So the state, the times and the figures of a part come from its own
timeline, and an incident only groups its outages.
"""

from collections.abc import Collection, Sequence
from dataclasses import replace
from math import ceil, inf

from cfa.api.public.counted_outages import explained_on, outages_on
from cfa.api.public.days import service_days
from cfa.api.public.exclusions import exclusion_entries
from cfa.api.public.impact import (
    MAX_GAP_SECONDS,
    Impact,
    ImpactTime,
    affects_customers,
    ended_unconfirmed,
    failed_times,
    has_open_alert,
    outage_seconds,
    planned_spans,
    was_down,
)
from cfa.api.public.recorded_downtime import recorded_on
from cfa.api.public.service_line import PUBLIC_STATES, Line, first_day_if_recent
from cfa.api.public.situation import StatusSituation
from cfa.api.public.windows import PageWindows
from cfa.config.policy import TRAFFIC_WAIT_SECONDS
from cfa.incidents.incident import Incident
from cfa.incidents.maintenance import MaintenanceWindow
from cfa.services.part_state import part_state, uncounted_outages
from cfa.uptime.rows import DowntimeRow
from cfa.uptime.timeline import Uptime
from fivenines_core.model.grouping import group_by
from fivenines_core.model.inventory import BUDGET_SECONDS
from fivenines_core.model.page_after import page_after
from fivenines_core.model.spans import Span, insert, subtract, union
from fivenines_core.wire import public_status as public
from fivenines_core.wire.part import Part
from fivenines_core.wire.scope import Scope


class PartLineBuilder:
    """Builds the line of a part whose service is configured."""

    def __init__(self, situation: StatusSituation, windows: PageWindows, part: Part) -> None:
        self._situation = situation
        self._windows = windows
        self._part = part
        self._service = part.service
        name = part.name
        calculator = situation.parts_of(self._service)
        facts = situation.board.states.facts_of(situation.numbers[self._service])
        detector = situation.evaluator.traffic
        self._has_stopped = facts.stopped_since is not None
        self._has_own_failure = detector is not None and detector.has_own_failure(self._service, name)
        # The calculator's counts come from the ledger. The detector knows of a new part before they are read.
        self._has_requests = calculator.has_requests(name) or bool(
            detector and detector.has_counted(self._service, name)
        )
        self._measured = part_state(situation.evaluator, facts, name, has_requests=self._has_requests)
        """The part's current state by its requests and its service's checks, such as "ok" or "failing"."""
        page_after_seconds, _ = page_after(situation.config.inventory.services[self._service], had_short_outage=False)
        self._page_after_seconds = max(TRAFFIC_WAIT_SECONDS, page_after_seconds)
        self._timeline = calculator.timeline(name)
        self._outages = [
            row for row in self._timeline.outage_rows(*calculator.period) if row.kind == "outage" and row.incident
        ]
        if self._measured == "failing" or self._has_own_failure:
            uncounted = uncounted_outages(calculator.failing_times_of(name), self._outages)
            # Nothing of them is known but their start, from which they are listed as ongoing.
            self._outages += [replace(row, ended_at=row.began_at) for row in uncounted]

    def build(self, target: float | None) -> Line:
        """Return the line. It is judged by the ``target``, or else by its service's objective."""
        situation = self._situation
        inventory = situation.config.inventory
        objective = inventory.services[self._service].objective if target is None else target
        impacts = self._impacts()
        # Without the ledger's counts, the figures would lack its failed requests.
        has_counts = situation.part_counts is not None and situation.part_counts.includes(self._part)
        has_figures = self._has_requests or bool(self._timeline.evidence.recorded_downtime)
        timeline = self._timeline if has_counts and has_figures else None
        end = ceil(situation.at)
        figures = timeline.uptime(end - BUDGET_SECONDS, end, objective) if timeline else Uptime()
        maintained = self._windows.maintained_times(self._part)
        days = service_days(situation.calendar, {}, objective, list(impacts.values()), maintained, timeline=timeline)
        service = public.Service(
            name=str(self._part),
            title=inventory.title_of(self._service),
            state=self._state(impacts.values()),
            has_uptime=True,
            uptime=figures.uptime,
            uptime_estimated=figures.uptime_estimated,
            estimated_downtime_seconds=figures.estimated_downtime_seconds,
            has_only_failures=figures.has_only_failures,
            uptime_meets_objective=None if figures.uptime is None else figures.uptime >= objective,
            downtime_seconds=figures.downtime_seconds,
            planned_downtime_seconds=figures.planned_downtime_seconds,
            excluded_downtime_seconds=figures.excluded_downtime_seconds,
            exclusions=exclusion_entries(timeline, situation.at) if timeline else (),
            recorded_downtime=recorded_on(situation.calendar, timeline) if timeline else (),
            watched_since=first_day_if_recent(days, [day for day in days if day.uptime is not None]),
            days=days,
            outages=outages_on(situation.calendar, timeline)
            if timeline and target is not None
            else explained_on(situation.calendar, timeline),
        )
        return Line(service, impacts)

    def _state(self, impacts: Collection[Impact]) -> public.State:
        is_in_window = any(window.contains(self._situation.at) for window in self._windows_on_all_of_it())
        is_planned = is_in_window or any(impact.is_planned for impact in impacts)
        if is_planned and not any(impact.is_ongoing for impact in impacts):
            return "maintenance"
        if self._measured == "ok" and self._situation.is_slow(self._part):
            return "degraded"
        return PUBLIC_STATES[self._measured]

    def _windows_on_all_of_it(self) -> list[MaintenanceWindow]:
        """Return the windows on this part or its service that are not limited to a zone or a check."""
        scope = self._situation.evaluator.triage.expand_scope(Scope(resource=str(self._part)))
        return [window for window in self._windows.started[self._part] if window.mute.covers(scope)]

    def _impacts(self) -> dict[str, Impact]:
        """Return the effects of the incidents in which this part has had an outage of its own."""
        by_incident = group_by(self._outages, lambda outage: outage.incident)
        incidents = [each for each in self._situation.incidents_of[self._service] if each.id in by_incident]
        return {each.id: self._impact(each, by_incident[each.id]) for each in incidents if affects_customers(each)}

    def _impact(self, incident: Incident, outages: Sequence[DowntimeRow]) -> Impact:
        at = self._situation.at
        failed = failed_times(outages, self._timeline)
        is_open = self._goes_on(incident, outages[-1])
        if is_open:
            insert(failed, outages[-1].ended_at, inf, MAX_GAP_SECONDS)
        unplanned = [
            ImpactTime(since, until, outage_seconds(self._timeline, since, min(until, at + 1)))
            for since, until in subtract(failed, self._planned_times(incident, outages[0].began_at))
        ]
        affected = incident.affected_service(self._service)
        # ``was_due`` is false if this service was not down for long enough to page, although another one was.
        has_paged = incident.severity == "page" and (affected is None or affected.was_due)
        return Impact(
            about=self._part,
            # A part that was down has its outage listed even if the incident is only a ticket.
            is_outage=has_paged or any(was_down(outage, self._page_after_seconds) for outage in outages),
            is_open=is_open,
            has_open_alert=self._has_open_alert(incident),
            is_unconfirmed=self._is_unconfirmed(incident, outages[-1]),
            is_planned=is_open and all(failure.end < inf for failure in unplanned),
            has_exclusion=any(outage.excluded_downtime_seconds for outage in outages),
            unplanned=unplanned,
        )

    def _goes_on(self, incident: Incident, outage: DowntimeRow) -> bool:
        """Return whether ``outage``, the part's last in this incident, is still going on."""
        if self._measured == "ok" or self._has_stopped:
            return False
        if outage.is_ongoing:  # a silenced tenant's outage outlasts the incident of the others
            return True
        # A tenant with few requests still fails when its last failed one is minutes old.
        return incident.state == "open" and self._is_latest(outage) and self._measured == "failing"

    def _is_latest(self, outage: DowntimeRow) -> bool:
        return outage.ended_at == max(each.ended_at for each in self._outages)

    def _has_open_alert(self, incident: Incident) -> bool:
        """Return whether the service's alert is still open for this part, and not just for others."""
        if not has_open_alert(incident, self._service):
            return False
        affected = incident.affected_service(self._service)
        traffic = affected.only_traffic if affected else None
        if traffic is None or not traffic.is_limited_to_parts or self._measured != "ok":
            return True
        return self._was_last_to_fail(incident) or self._has_own_failure

    def _is_unconfirmed(self, incident: Incident, outage: DowntimeRow) -> bool:
        """Return whether this part's outage ended without a recovery. Others in the incident may have ended otherwise."""
        has_not_worked_since = self._is_latest(outage) and self._measured in ("unknown", "failing")
        if ended_unconfirmed(incident, self._service):
            return has_not_worked_since or self._was_last_to_fail(incident)
        return has_not_worked_since and incident.state == "open"

    def _was_last_to_fail(self, incident: Incident) -> bool:
        """Return whether the latest failures that an incident lists include this part, or the whole service."""
        affected = incident.affected_service(self._service)
        # A scope without a resource is about the whole service.
        return affected is None or any(each.resource in ("", str(self._part)) for each in affected.failure_scopes)

    def _planned_times(self, incident: Incident, since: float) -> list[Span]:
        """Return the times in which maintenance explains the part's failure, which began at ``since``."""
        at = self._situation.at
        until = incident.closed_at or inf
        during = [each for each in self._windows.started[self._part] if each.start < until and since < each.end]
        planned = planned_spans(incident, self._service, during, self._situation.evaluator.triage.expand_scope, at)
        # When another tenant fails too, a window on this part no longer mutes the incident. It still excuses this part.
        for window in self._windows_on_all_of_it():
            if window.mute.severity == "page":
                planned.append((window.start // 1, inf if window.contains(at) else ceil(window.end)))
        return union([*planned, *self._windows.follow(incident, self._part)])
