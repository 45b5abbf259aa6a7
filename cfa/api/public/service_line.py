"""Work out what a status page says about a whole service (pure).

The *board* holds the state and the figures that the team sees, in one *row* for each service.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from datetime import date, datetime
from math import ceil, inf
from typing import NamedTuple
from zoneinfo import ZoneInfo

from cfa.api.public.counted_outages import explained_on, outages_on
from cfa.api.public.days import CountsByDay, service_days
from cfa.api.public.exclusions import exclusion_entries
from cfa.api.public.impact import Impact, impact_of
from cfa.api.public.recorded_downtime import recorded_on
from cfa.api.public.situation import StatusSituation
from cfa.api.public.windows import PageWindows
from cfa.config.policy import BLIND_SECONDS
from cfa.incidents.incident import Incident
from cfa.services.open_incidents import recovered_at
from cfa.services.stops import stopped_times
from cfa.uptime.record import FailingTime, RecordedOutage
from cfa.uptime.timeline import Timeline, Uptime
from fivenines_core.model.inventory import BUDGET_SECONDS
from fivenines_core.model.spans import Span, clip, union
from fivenines_core.wire import public_status as public
from fivenines_core.wire.api_services import Service
from fivenines_core.wire.part import WholeService
from fivenines_core.wire.traffic import ALL_SOURCES

AVAILABILITY_DAYS = 30
CUSTOMER_WORDS = ("tenant", "customer", "account", "client", "org", "workspace")
"""A ``part`` label with one of these words divides a service by customer."""
PUBLIC_STATES: Mapping[str, public.State] = {
    "ok": "operational",
    "maintenance": "maintenance",
    "unknown": "no_data",
    "degraded": "degraded",
    "failing": "disrupted",
}


class Line(NamedTuple):
    """A service or part on a page, and the effects of incidents on it, by the incident's id."""

    service: public.Service
    impacts: Mapping[str, Impact]


def service_line(
    situation: StatusSituation, windows: PageWindows, name: str, counts: CountsByDay, target: float | None
) -> Line:
    """Return the line of a service that is on the board.

    ``target`` is set on the page of a customer with a contract, and then takes the place of the service's objective.
    """
    row = situation.board.row(situation.numbers[name])
    has_contract = target is not None
    objective = row.objective if target is None else target
    # The figures come from the ``timeline``. Maintenance or an exclusion for one tenant changes them, but other
    # customers must not learn of it. So what the page says about excuses comes from the timeline ``of_everybody``.
    timeline = situation.calculator.timeline(name)
    common = (
        situation.calculator.common_timeline(name) if row.has_uptime else None
    )  # None if no tenant has its own excuses
    of_everybody = common or timeline
    impacts = _impacts(situation, windows, timeline)

    job = situation.evaluator.jobs.jobs.get(name) if row.job_only else None
    days = service_days(
        situation.calendar,
        counts,
        objective,
        list(impacts.values()),
        windows.maintained_times(WholeService(name)),
        timeline=timeline if row.has_uptime else None,
        common=common,
        healthy=job.healthy_spans(situation.at) if job else (),
    )
    end = ceil(situation.at)
    month = situation.board.figures(situation.numbers[name]).of_last(BUDGET_SECONDS)  # whatever its window is
    availability = month.uptime if row.has_uptime else row.availability
    # A service that can have an uptime has none until it was first watched.
    common_uptime = Uptime() if month.uptime is None else of_everybody.uptime(end - BUDGET_SECONDS, end, objective)
    state = _state(situation, row, impacts.values())
    limited_to = _limited_to(situation, name, impacts) if state == "disrupted" else None
    service = public.Service(
        name=name,
        title=situation.config.inventory.title_of(name),
        state="degraded" if limited_to else state,
        limited_to=limited_to,
        has_uptime=row.has_uptime,
        uptime=month.uptime,
        uptime_estimated=month.uptime_estimated,
        estimated_downtime_seconds=month.estimated_downtime_seconds,
        has_only_failures=month.has_only_failures,
        uptime_meets_objective=None if month.uptime is None else month.uptime >= objective,
        downtime_seconds=month.downtime_seconds,
        planned_downtime_seconds=common_uptime.planned_downtime_seconds,
        excluded_downtime_seconds=common_uptime.excluded_downtime_seconds,
        exclusions=exclusion_entries(of_everybody, situation.at) if common_uptime.excluded_downtime_seconds else (),
        recorded_downtime=recorded_on(situation.calendar, of_everybody) if row.has_uptime else (),
        availability=availability,
        meets_objective=None if availability is None else availability >= objective,
        watched_since=_watched_since(row, month, days, situation.config.inventory.time_zone),
        days=days,
        outages=outages_on(situation.calendar, timeline)
        if row.has_uptime and has_contract
        else explained_on(situation.calendar, of_everybody),
    )
    return Line(service, impacts)


def _impacts(situation: StatusSituation, windows: PageWindows, timeline: Timeline) -> dict[str, Impact]:
    """Return the effect of each of its incidents on the timeline's service, by the incident's id."""
    name = timeline.service
    limited = _incidents_of_parts(situation, name)
    impacts = {}
    for incident in situation.incidents_of[name]:
        # A stop opens an incident although no request has failed, so its time must not be shown as an outage.
        has_stop = _has_stop(situation, incident, name)
        impact = impact_of(
            incident,
            timeline,
            windows.started[WholeService(name)],
            situation.evaluator.triage.expand_scope,
            situation.at,
            recovered_at=recovered_at(incident, situation.evaluator.jobs.jobs),
            followed=windows.follow(incident, WholeService(name)),
            known_failures=_real_failures(situation, incident, timeline) if has_stop else None,
        )
        impacts[incident.id] = replace(impact, is_limited_to_parts=incident.id in limited)
    return impacts


def _is_stopped_now(situation: StatusSituation, name: str) -> bool:
    return situation.board.states.facts_of(situation.numbers[name]).stopped_since is not None


def _has_stop(situation: StatusSituation, incident: Incident, name: str) -> bool:
    """Return whether a service's requests stopped at any time during an incident."""
    affected = incident.affected_service(name)
    if affected is None:
        return False
    if affected.traffic is not None and affected.traffic.has_stopped:
        return True
    stops = stopped_times(situation.calculator, name)
    return bool(clip(stops, incident.episodes[0].first_failure_at, incident.closed_at or inf))


def _real_failures(situation: StatusSituation, incident: Incident, timeline: Timeline) -> list[Span]:
    """Return when checks or requests really failed in an incident with a stop. That may be never."""
    name = timeline.service
    began_at = incident.episodes[0].first_failure_at
    evidence = situation.calculator.evidence(name, ALL_SOURCES)
    failures: list[RecordedOutage | FailingTime] = [*evidence.outages, *evidence.failing_times]
    # Only good requests end a failure, so the record still calls one from before the stop ongoing. Nobody knows that
    # while no requests come, so it is then shown only as far as it was seen.
    may_go_on = not _is_stopped_now(situation, name)
    times = [
        (each.started_at, inf if each.is_ongoing and may_go_on else each.ended_at)
        for each in failures
        if each.incident == incident.id
    ]
    # The downtime of the last failed requests may reach a little way into the stop.
    rows = timeline.outage_rows(began_at, incident.closed_at or situation.at)
    return union([*times, *((row.began_at, row.ended_at) for row in rows if row.incident == incident.id)])


def _state(situation: StatusSituation, row: Service, impacts: Collection[Impact]) -> public.State:
    """Return a service's state on the board, unless that rests on old data or on failures that were planned."""
    state = PUBLIC_STATES[row.state]
    if state not in ("disrupted", "degraded"):
        return state
    rests_on_probes = row.source == "canaries" and not any(each.is_open and each.is_of_traffic for each in impacts)
    if rests_on_probes and situation.at - (situation.evaluator.canary_at or 0.0) > BLIND_SECONDS:
        return "no_data"
    if any(impact.is_ongoing for impact in impacts):
        return state if any(impact.is_ongoing and impact.is_outage for impact in impacts) else "degraded"
    if any(impact.is_planned for impact in impacts):
        return "maintenance"
    return "no_data" if _is_stopped_now(situation, row.name) else state


def _limited_to(situation: StatusSituation, name: str, impacts: Mapping[str, Impact]) -> public.LimitedTo | None:
    """Return who is affected if only parts of a service fail now, or None if it fails as a whole."""
    labels = []
    for incident_id, impact in impacts.items():
        if impact.is_ongoing and impact.is_outage:
            affected = situation.incidents[incident_id].affected_service(name)
            traffic = affected.only_traffic if affected else None
            if traffic is None or not traffic.is_limited_to_parts:
                return None
            labels.append(traffic.part_label.casefold())
    if not labels:
        return None
    return "some_customers" if any(word in labels[0] for word in CUSTOMER_WORDS) else "some_requests"


def _incidents_of_parts(situation: StatusSituation, name: str) -> set[str | None]:
    """Return the incidents in which every failure of a service was limited to parts."""
    evidence = situation.calculator.evidence(name, ALL_SOURCES)
    general = {outage.incident for outage in evidence.outages}
    general |= {time.incident for time in evidence.failing_times if not time.parts}
    return {time.incident for time in evidence.failing_times} - general


def _watched_since(row: Service, month: Uptime, days: Sequence[public.Day], time_zone: str) -> date | None:
    """Return the first day with data if it is recent.

    If the service has an uptime, that is the first day with one. Otherwise it is the day of the first probe on the
    board or, if the board lacks that, the first day with counts.
    """
    if month.uptime is not None:  # a log's past reaches further back than the first probe
        return first_day_if_recent(days, [day for day in days if day.uptime is not None])
    if row.watched_since is not None:
        return datetime.fromtimestamp(row.watched_since, ZoneInfo(time_zone)).date()
    return first_day_if_recent(days, [day for day in days if day.availability is not None])


def first_day_if_recent(days: Sequence[public.Day], with_data: Sequence[public.Day]) -> date | None:
    """Return the first of the days ``with_data`` if it is one of the last 30, so that the figures cover less time."""
    if with_data and with_data[0].date >= days[-AVAILABILITY_DAYS].date:
        return with_data[0].date
    return None
