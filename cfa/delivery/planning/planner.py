"""Plan the notifications that are owed, by comparing each incident with what each destination was told (pure).

For each destination of an incident, the planner

1. finds the alerts that the destination should know of (:mod:`~cfa.delivery.planning.owed`),
2. compares each alert with the record of what the destination was told (:mod:`~cfa.delivery.planning.facts`,
   :mod:`~cfa.delivery.planning.comparison`), which gives a step that says which message the alert is due, if any, and
3. packs the steps into at most one message (:mod:`~cfa.delivery.planning.packing`).

A notification is identified by its incident, its kind (``notify``), its number within that kind and its destination.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from copy import replace

from cfa.delivery.planning.comparison import Routing, Steps, compare, services_still_open
from cfa.delivery.planning.facts import MERGE_SECONDS, gather_facts
from cfa.delivery.planning.heading import choose_heading
from cfa.delivery.planning.owed import current_routings, routed_alerts
from cfa.delivery.planning.packing import pack
from cfa.delivery.planning.plain_message import plain_message
from cfa.delivery.planning.record import Record
from cfa.delivery.planning.routes import Routes
from cfa.delivery.planning.shown_incident import shown_incident
from cfa.delivery.planning.tracked import HoldBack, IsFailing, PlanningContext, Routings, TrackedIncident
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.notification import CHANGED, Notification, by_incident
from cfa.messages.titles import NO_INVENTORY
from fivenines_core.model.fault_barrier import FaultBarrier
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.marks import NEVER

MAX_CLOSED_KEPT = 200

Counts = Mapping[str, Counter[str]]
"""The latest number of each kind of notification, by destination."""
type Refresh = Callable[[Incident], Incident]
"""A function that returns an incident with its current figures."""


def _as_it_is(incident: Incident) -> Incident:
    return incident


class Planner:
    """The open and recently closed incidents, with what each destination knows of them.

    The methods take two times. ``at`` is the time of day, which messages show. ``now`` measures the waits for reminders
    and escalations, and does not jump when the system clock is set.

    The engine replaces ``is_failing`` and ``refresh`` with functions that ask its detectors.
    """

    def __init__(self, routes: Routes | tuple[str, ...], region: str, inventory: Inventory = NO_INVENTORY) -> None:
        self.routes = routes if isinstance(routes, Routes) else Routes.everywhere(routes)
        self._region = region
        self._inventory = inventory
        self.tracked: dict[str, TrackedIncident] = {}
        self.faults = FaultBarrier()
        self.is_failing: IsFailing = lambda *_: True
        self.refresh: Refresh = _as_it_is
        self.pager_holds: list[HoldBack] = []
        """A function for each pager that is asked for acknowledgements before an escalation or a reminder."""

    def plan(self, event: IncidentEvent, now: float | None = None) -> tuple[Notification, ...]:
        """Return the notifications that an incident's new version calls for. ``now`` defaults to the event's time."""
        tracked = self._track(event.incident)
        # The event has just brought the current figures, so they need no refresh.
        return tuple(self._plan_incident(tracked, overdue=(), at=event.at, now=now or event.at, refresh=_as_it_is))

    def plan_due(self, at: float, now: float, overdue: Sequence[Notification] = ()) -> list[Notification]:
        """Return the reminders, escalations and fallback messages that have become due.

        ``overdue`` holds the notifications that their destination has failed to accept in time.
        """
        overdue_by_incident = by_incident(overdue)

        planned = []
        finished = []
        for incident_id, tracked in self.tracked.items():
            if tracked.incident.state == "open" or incident_id in overdue_by_incident:
                # The incident's latest event may be hours old, so its figures are refreshed.
                planned += self._plan_incident(tracked, overdue_by_incident.get(incident_id, ()), at, now, self.refresh)
            else:
                finished.append(incident_id)
        # Forget the oldest closed incidents, and keep the last MAX_CLOSED_KEPT.
        for incident_id in finished[:-MAX_CLOSED_KEPT]:
            del self.tracked[incident_id]
        return planned

    def _track(self, incident: Incident) -> TrackedIncident:
        tracked = self.tracked.setdefault(incident.id, TrackedIncident(incident))
        tracked.update(incident)
        broken = self._broken_destinations() if incident.is_about_delivery else []
        tracked.routed = routed_alerts(tracked, self.routes, broken, self._inventory, self.faults)
        return tracked

    def _broken_destinations(self) -> list[str]:
        """Return the destinations that have an open incident, because they accept no pages."""
        incidents = [tracked.incident for tracked in self.tracked.values() if tracked.incident.state == "open"]
        return [incident.scope.destination for incident in incidents if incident.is_about_delivery]

    # --- Comparing ---

    def _plan_incident(
        self, tracked: TrackedIncident, overdue: Sequence[Notification], at: float, now: float, refresh: Refresh
    ) -> list[Notification]:
        routings = self._routings(tracked, overdue, now)
        planned = []
        # Plan once for each destination that is owed an alert now, or that was told of the incident earlier.
        destinations = dict.fromkeys((*routings, *tracked.records))
        for destination in destinations:
            # The messages planned so far in this loop are already recorded as sent. An exception at one destination
            # must not escape, or those messages would be lost.
            try:
                context = self._context(tracked, destination, routings.get(destination, {}), at, now)
                planned += self._plan_destination(context, refresh)
            except Exception as error:  # noqa: BLE001 -- the barrier reports it, and the message stays owed
                self.faults.handle(f"incident {tracked.incident.id}", error)
        return planned

    def _routings(self, tracked: TrackedIncident, overdue: Sequence[Notification], now: float) -> Routings:
        """Return who is owed which alert. If fallbacks or escalations raise an exception, the routes still count."""
        try:
            return current_routings(tracked, self.routes, overdue, self._may_escalate, now)
        except Exception as error:  # noqa: BLE001 -- the barrier reports it
            self.faults.handle(f"incident {tracked.incident.id}", error)
            return tracked.routed

    def _may_escalate(self, tracked: TrackedIncident, service: str, due_at: float) -> bool:
        # An alert stays open for a while after its service works again, to see whether the recovery lasts. It is not
        # escalated during that time.
        if not self.is_failing(tracked.incident, service):
            return False
        return not self._hold_back(tracked, service, due_at)

    def _plan_destination(self, context: PlanningContext, refresh: Refresh) -> list[Notification]:
        """Return the message that a destination is due, if any, and add it to the destination's record."""
        try:
            message = self._next_message(context, refresh)
        except Exception as error:  # noqa: BLE001 -- the barrier reports it
            self.faults.handle(f"incident {context.tracked.incident.id}", error)
            message = plain_message(context)  # a simple page or all-clear, so that the exception loses neither

        planned = []
        if message:
            message = replace(message, address=self.routes.addresses[context.destination])
            if self._is_worth_sending(message, context.tracked.incident):
                planned.append(message)
            # A message that is not worth sending is recorded too, so that it is not planned again.
            context.record.add(message, context.now)
        if context.record.told:
            context.tracked.records[context.destination] = context.record
        return planned

    def _next_message(self, context: PlanningContext, refresh: Refresh) -> Notification | None:
        """Return the message that a destination is due. If no step needs a message, only record the steps."""
        steps = self._steps(context)
        if _awaits_other_recoveries(context, steps):
            return None
        heading = choose_heading(context, steps)
        if heading is None:  # no step needs a message
            context.record.told = {service: step.told for service, step in steps.items() if step.told}
            return None
        # ``shown`` is the incident as this destination's message presents it.
        shown = shown_incident(context, refresh(context.tracked.incident), steps, heading.kind)
        return pack(context, steps, heading, shown)

    def _steps(self, context: PlanningContext) -> Steps:
        self._match_record_to_alerts(context.record, context.tracked)
        return {service: compare(facts, context.now) for service, facts in gather_facts(context).items()}

    def _hold_back(self, tracked: TrackedIncident, service: str, due_at: float) -> bool:
        """Return whether a reminder or an escalation must wait while a pager is asked for acknowledgements."""
        # Every function is called, so that the pagers are asked at the same time and their waits do not add up.
        must_wait = [hold_back(tracked, service, due_at) for hold_back in self.pager_holds]
        return any(must_wait)

    def _is_worth_sending(self, message: Notification, incident: Incident) -> bool:
        # A pager, such as PagerDuty, is sent only the events that open, update or close its alerts.
        if message.destination in self.routes.pagers:
            return bool(message.events or message.ended)
        # Something that happened once, such as the repair of a database, needs no all-clear.
        is_single_event = incident.internal_problem is not None and incident.internal_problem.is_event
        return not (is_single_event and message.is_end)

    def _match_record_to_alerts(self, record: Record, tracked: TrackedIncident) -> None:
        """Keep a record under the names that the alerts have now, so that a renamed service is not paged again."""
        are_all_names_current = record.told.keys() <= tracked.alerts.keys()
        if are_all_names_current:
            return
        renamed = {}
        for service, told in record.told.items():
            name = service if service in tracked.alerts else self._inventory.renames.name(service)
            renamed[name] = replace(told, service=name)
        record.told = renamed

    def _context(
        self, tracked: TrackedIncident, destination: str, routings: Mapping[str, Routing], at: float, now: float
    ) -> PlanningContext:
        return PlanningContext(
            tracked=tracked,
            destination=destination,
            record=tracked.records.get(destination) or Record(),
            routings=routings,
            at=at,
            now=now,
            all_incidents=self.tracked,
            is_failing=self.is_failing,
            hold_back=self._hold_back,
            routes=self.routes,
            inventory=self._inventory,
            region=self._region,
        )

    # --- After a restart ---

    def recall(self, incident: Incident, sent: Iterable[Notification], counts: Counts, now: float) -> None:
        """Track a stored incident, and rebuild the records of what its destinations were told.

        ``sent`` has each destination's latest notification, the newest last. It and ``counts`` name the destinations as
        they were stored, which may differ from their names now.
        """
        tracked = self._track(incident)
        # The numbering continues even for a destination that has received nothing, because a new notification with a
        # number that was used before would be dropped as a duplicate.
        for stored_name, numbers in counts.items():
            if destination := self.routes.aliases.get(stored_name):
                record = tracked.records.setdefault(destination, Record())
                record.counts |= numbers  # keeps the higher number of each kind
        for last in sent:
            if destination := self.routes.name_for(last.destination, last.address):
                self._recall_record(tracked, destination, last, counts[last.destination], now)
        # Route the incident again. The alert of a service that has left the configuration goes only to the destinations
        # that were told of it, and their records have only just been rebuilt.
        self._track(incident)
        for destination in tracked.records:
            routings = tracked.routed.get(destination, {})
            context = self._context(tracked, destination, routings, at=now, now=now)
            self.faults.run(f"incident {incident.id}", self._repeat_silent_steps, context)

    def _recall_record(
        self, tracked: TrackedIncident, destination: str, last: Notification, counts: Counter[str], now: float
    ) -> None:
        # The destination may have had another name, and has then used numbers under both.
        highest_counts = counts | tracked.records.get(destination, Record()).counts
        tracked.records[destination] = Record.after(last, highest_counts, now)

    def _repeat_silent_steps(self, context: PlanningContext) -> None:
        """Record again the steps that need no message.

        Records are rebuilt from stored notifications, so a restart forgets any step that did not produce one.
        """
        for service, step in self._steps(context).items():
            if step.told and not step.kind:
                context.record.told[service] = step.told
        # A page may have covered a service that has been muted since. The destination is still owed its all-clear.
        alerts = context.tracked.alerts
        forgotten = {
            service: replace(alert, muted_by=())
            for service, alert in alerts.items()
            if alert.muted_by and alert.has_paged and service not in context.record.told
        }
        if forgotten:
            before_mutes = replace(context, tracked=replace(context.tracked, alerts=alerts | forgotten))
            for service, step in self._steps(before_mutes).items():
                if service in forgotten and step.told and not step.kind:
                    context.record.told[service] = step.told


def _awaits_other_recoveries(context: PlanningContext, steps: Steps) -> bool:
    """Return whether an update should wait a moment, because the destination's other services are recovering too.

    Twenty services behind one proxy come back within seconds of each other. That is one all-clear, not twenty updates.
    """
    tracked = context.tracked
    due = {service: step for service, step in steps.items() if step.kind}
    still_open = services_still_open(steps)
    if not due or not still_open:
        return False
    for service, step in due.items():
        # Only the news that a service has recovered, or fails at other checks, may wait. Its reason is CHANGED.
        # ``affected_services`` describes how each service fails, and is empty for an incident that is a single alert.
        may_wait = step.reason == CHANGED and service in tracked.affected_services
        if not may_wait:
            return False
        if step.kind == "resolve":
            ended_at = tracked.alerts[service].changed_at
            has_waited_enough = abs(context.at - ended_at) >= MERGE_SECONDS  # abs(), as the clock may be set back
            if has_waited_enough:
                return False

    # Even if other services stay down, those that recover within a few seconds share an update.
    last = context.record.last
    was_just_updated = (
        last is not None and last.reason == CHANGED and context.now - context.record.sent_at < MERGE_SECONDS
    )
    return was_just_updated or all(_ends_soon(context, service) for service in still_open)


def _ends_soon(context: PlanningContext, service: str) -> bool:
    """Return whether a service's alert is about to end, because the service was down and now succeeds again.

    This is never true of a service that is flapping (``returns``), or that failed only some of its probes. Their alerts
    stay open for much longer after the last failure.
    """
    affected = context.tracked.affected_services[service]
    is_partial_failure = affected.down_since == NEVER  # no check has failed all of its probes
    if affected.returns or is_partial_failure:
        return False
    return not context.is_failing(context.tracked.incident, service)
