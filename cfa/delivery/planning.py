"""Plan the notifications that are owed, by comparing each incident with what each destination was told (pure).

An incident is only the envelope: it packs the news about its alerts into one message for each destination. A
notification is identified by its incident, its kind (``notify``), its number within that kind and its destination.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from math import inf

from cfa.config.destinations import NotifiedSeverity
from cfa.config.hours import is_within
from cfa.delivery.comparison import CHANGED, Claim, Position, Step, compare
from cfa.delivery.envelope import Envelope
from cfa.delivery.owed import IsFailing, Tracked
from cfa.delivery.record import Record, remaining
from cfa.delivery.routes import Routes
from cfa.incidents.alert_status import AlertStatus
from cfa.incidents.incident import Incident, IncidentEvent, alerts_of
from cfa.incidents.needed_tables import services_of
from cfa.incidents.notification import Notification, Reported
from cfa.messages.titles import NO_INVENTORY
from fivenines_core.model.fault_barrier import FaultBarrier
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.incident import LEARNED_LATE, AffectedService

MAX_CLOSED_KEPT = 200
MERGE_SECONDS = 10.0
"""News this close together share a message: a service that was named while pending, and several recoveries."""
UPDATE_SECONDS = 60.0
"""The least time between a message and an update that only says that other checks of a service fail."""

Counts = Mapping[str, Counter[str]]
"""The latest number of each kind of notification, by destination."""
Refresh = Callable[[Incident], Incident]


def _as_it_is(incident: Incident) -> Incident:
    return incident


class Planner:
    """The open and recently closed incidents, with what each destination knows of them.

    ``at`` is the time in a message. ``now`` is for waiting, and does not follow a step of the clock. ``is_failing`` says
    whether an alert fails at this moment, and ``refresh`` returns an incident with its current figures.
    """

    def __init__(self, routes: Routes | tuple[str, ...], region: str, inventory: Inventory = NO_INVENTORY) -> None:
        self.routes = routes if isinstance(routes, Routes) else Routes.everywhere(routes)
        self._region, self._inventory = region, inventory
        self.tracked: dict[str, Tracked] = {}
        self.faults = FaultBarrier()
        self.is_failing: IsFailing = lambda *_: True
        self.refresh: Refresh = _as_it_is

    def recall(self, incident: Incident, sent: Iterable[Notification], counts: Counts, now: float) -> None:
        """Track a stored incident. ``sent`` has each destination's latest notification, the newest last."""
        tracked = self._track(incident)
        for alias, numbers in counts.items():
            if name := self.routes.aliases.get(alias):
                tracked.records.setdefault(name, Record()).counts |= numbers
        for last in sent:
            if name := self.routes.name_for(last.destination, last.address):
                record = Record.after(last, counts[last.destination] | tracked.records.get(name, Record()).counts, now)
                if last.events is None:  # an older release told a destination of all services, whenever it told any
                    self._follow_names(record, tracked)
                    own = tracked.routed.get(name) or record.told
                    record.told = {
                        service: replace(told, pages=alert.pages, changes=alert.changes, extent=tracked.extent(service))
                        for service, told in record.told.items()
                        if service in own and (alert := tracked.alerts.get(service))
                    }
                tracked.records[name] = record
        self._track(incident)
        for name, record in tracked.records.items():  # steps that needed no message are in no notification
            envelope = Envelope(
                tracked, name, record, tracked.routed.get(name, {}), now, now, self._region, self._inventory
            )
            for service, step in self.faults.run(f"incident {incident.id}", lambda e: self._steps(e).items(), envelope):
                record.told |= {service: step.told} if step.told and not step.kind else {}

    def plan(self, event: IncidentEvent, now: float | None = None) -> tuple[Notification, ...]:
        """Return the notifications that an incident's new version calls for."""
        return tuple(self._compare(self._track(event.incident), (), event.at, now or event.at, _as_it_is))

    def plan_due(self, at: float, now: float, overdue: Sequence[Notification] = ()) -> list[Notification]:
        """Return the notifications that time calls for: reminders, escalations, and fallbacks for ``overdue`` ones."""
        late: dict[str, list[Notification]] = {}
        for notification in overdue:
            late.setdefault(notification.incident.id, []).append(notification)
        settled = [name for name, each in self.tracked.items() if each.incident.state == "closed" and name not in late]
        for name in settled[:-MAX_CLOSED_KEPT]:
            del self.tracked[name]
        current = [each for name, each in self.tracked.items() if each.incident.state == "open" or name in late]
        return [
            notification
            for tracked in current
            for notification in self._compare(tracked, late.get(tracked.incident.id, ()), at, now, self.refresh)
        ]

    def _track(self, incident: Incident) -> Tracked:
        tracked = self.tracked.setdefault(incident.id, Tracked(incident))
        tracked.incident, tracked.routed = incident, {}
        tracked.alerts = {alert.service: alert for alert in alerts_of(incident)}
        tracked.parts = {part.service: part for part in incident.affected}
        for service in tracked.alerts if incident.severity != "watch" else ():
            informed = self._informed_of_removed(tracked, service)
            for name in self._route(incident, tracked.parts.get(service)):
                if name in informed or not informed:
                    tracked.routed.setdefault(name, {})[service] = Claim()
        return tracked

    def _informed_of_removed(self, tracked: Tracked, service: str) -> set[str]:
        """Return who knows of a service that has left the configuration. Its routes are gone, but it is nobody else's."""
        incident, listed = tracked.incident, self._inventory.services
        name = incident.services[0] if incident.job else service
        if not name or not listed or name in listed:
            return set()
        return {destination for destination, record in tracked.records.items() if service in record.told}

    def _route(self, incident: Incident, part: AffectedService | None) -> Iterable[str]:
        """Return an alert's destinations. If routing fails, they are all that accept its severity."""
        severity: NotifiedSeverity = "page" if incident.severity == "page" else "ticket"
        try:
            missed = self.routes.destinations_for(incident, "page", part) if incident.reason == LEARNED_LATE else ()
            return (*self.routes.destinations_for(incident, severity, part), *missed)
        except Exception as error:  # noqa: BLE001 -- the barrier reports it
            self.faults.handle(f"incident {incident.id}", error)
            return [self.routes.aliases[name] for name in self.routes.accepting(severity)]

    def _compare(
        self, tracked: Tracked, overdue: Sequence[Notification], at: float, now: float, refresh: Refresh
    ) -> list[Notification]:
        """Compare at each destination. Where that fails, a plain page and its end are still sent."""
        incident, barrier, planned = tracked.incident, f"incident {tracked.incident.id}", []
        found = self.faults.run(barrier, lambda: tracked.claims(self.routes, overdue, self.is_failing, now).items())
        claims = dict(found) or tracked.routed
        for name in dict.fromkeys((*claims, *tracked.records)):
            record = tracked.records.get(name) or Record()
            envelope = Envelope(tracked, name, record, claims.get(name, {}), at, now, self._region, self._inventory)
            try:
                message = self._next_message(envelope, refresh)
            except Exception as error:  # noqa: BLE001 -- the barrier reports it
                self.faults.handle(barrier, error)
                message = envelope.plain()
            if message:
                message = replace(message, address=self.routes.addresses[name])
                record.add(message, now)
                is_news = not (message.is_end and incident.trouble and incident.trouble.is_event)  # it only happened
                planned += [message] if (message.events if name in self.routes.pagers else is_news) else []
            if record.told:
                tracked.records[name] = record
        return planned

    def _next_message(self, envelope: Envelope, refresh: Refresh) -> Notification | None:
        """Return the message that a destination is due. Steps that need none are recorded at once."""
        tracked, record, steps = envelope.tracked, envelope.record, self._steps(envelope)
        if self._awaits_recoveries(tracked, steps, envelope.at):
            return None
        if (heading := envelope.heading(steps)) is None:
            record.told = {service: step.told for service, step in steps.items() if step.told}
            return None
        view = envelope.view(
            refresh(tracked.incident), steps, heading[0], self.is_failing, self._open_elsewhere(tracked)
        )
        return envelope.pack(steps, *heading, view)

    def _steps(self, envelope: Envelope) -> dict[str, Step]:
        """Return the step of each alert that a destination is owed or was told of."""
        tracked, record = envelope.tracked, envelope.record
        self._follow_names(record, tracked)
        pages = [
            (told, alert)
            for told in record.open
            if told.stage in ("page", "acknowledged") and (alert := tracked.alerts.get(told.service))
            if 0 < told.pages == alert.pages
        ]
        latest = max(pages, key=lambda page: (page[1].is_audible, page[0].page_sent_at), default=None)
        return {
            service: compare(self._position(envelope, service, latest), envelope.now)
            for service in dict.fromkeys((*envelope.claims, *record.told))
        }

    def _position(self, envelope: Envelope, service: str, page: tuple[Reported, AlertStatus] | None) -> Position:
        """Return an alert's position at a destination, whose latest ``page`` in the incident is given.

        An alert that was taken out of its incident has ended.
        """
        tracked, record, now = envelope.tracked, envelope.record, envelope.now
        alert = tracked.alerts.get(service) or AlertStatus(service=service, phase="ended")
        told, claim = record.told.get(service), envelope.claims.get(service)
        is_reported = told is not None and told.stage != "resolved" and told.pages == alert.pages
        is_too_soon = is_reported and now - record.sent_at < UPDATE_SECONDS
        was_named = not is_reported and self._was_named(record.last, alert)
        carrier = None
        if (
            page
            and not is_reported
            and (was_named or page[1].is_audible)
            and self._may_update(envelope, alert, page[1])
        ):
            # Only the alert's own time follows a clock that is set back.
            carrier = page[0] if tracked.may_ride(alert, min(page[0].page_sent_at, page[1].changed_at)) else None
        causes = set() if is_reported else {cause.service for cause in alert.causes}
        return Position(
            alert=alert,
            level=tracked.level(alert, claim),
            told=told,
            claim=claim,
            extent=told.extent if told and is_too_soon else tracked.extent(service),
            carrier=carrier,
            was_named=was_named,
            has_cause=bool(causes) and self._has_page(envelope.destination, causes),
            is_reminder_due=told is not None and self._is_reminder_due(tracked.incident, alert, told, now),
            is_after_hours=tracked.incident.severity == "ticket" and self._is_after_hours(envelope, service),
        )

    def _may_update(self, envelope: Envelope, alert: AlertStatus, carrier: AlertStatus) -> bool:
        """Return whether an update will do for an alert. Whoever has acknowledged a page answers only for what they knew.

        A pager does not report acknowledgements, so one is assumed if an alert is routed there long after it fired.
        """
        record, last = envelope.record, envelope.record.last
        is_rerouted = envelope.claims.get(alert.service) == Claim() and envelope.at - alert.changed_at > MERGE_SECONDS
        if carrier.acknowledged_at is None and not (is_rerouted and envelope.destination in self.routes.pagers):
            return True
        if not alert.is_audible or any(told.service == alert.service for told in record.open):
            return True
        own = last.services or [part.service for part in last.incident.affected if part.until is None] if last else ()
        return alert.service in map(self._inventory.renames.name, own)

    def _is_after_hours(self, envelope: Envelope, service: str) -> bool:
        tracked = envelope.tracked
        hours = self.routes.ticket_hours(envelope.destination, tracked.incident, tracked.parts.get(service))
        return bool(hours) and not any(is_within(each, envelope.at, self._inventory.time_zone) for each in hours)

    def _was_named(self, last: Notification | None, alert: AlertStatus) -> bool:
        """Return whether the ``last`` message named an alert while it was pending, a moment before it fired."""
        if last is None or not alert.is_audible or alert.changed_at - last.at > MERGE_SECONDS:
            return False
        pending = (part.service for part in last.incident.affected if part.state == "pending")
        return alert.service in map(self._inventory.renames.name, pending)

    def _is_reminder_due(self, incident: Incident, alert: AlertStatus, told: Reported, now: float) -> bool:
        interval = self._inventory.remind_seconds_of(incident.service_of(alert)) or inf
        is_unanswered = told.stage in ("page", "returned") and not incident.is_test
        is_due = is_unanswered and now - max(told.at, told.reminded_at) >= interval
        return is_due and self.is_failing(incident, alert.service)

    def _open_elsewhere(self, tracked: Tracked) -> set[str]:
        """Return the services that have a page open in another incident."""
        others = (each for each in self.tracked.values() if each is not tracked and each.incident.severity == "page")
        return {
            service for each in others for service, alert in each.alerts.items() if service and alert.phase != "ended"
        }

    def _has_page(self, destination: str, services: set[str]) -> bool:
        """Return whether a destination has an open page for one of these services, in any incident."""
        return any(
            told.stage in ("page", "acknowledged") and services & services_of(tracked.incident, alert, self._inventory)
            for tracked in self.tracked.values()
            if destination in tracked.records
            for told in tracked.records[destination].open
            if (alert := tracked.alerts.get(told.service))
        )

    def _awaits_recoveries(self, tracked: Tracked, steps: Mapping[str, Step], at: float) -> bool:
        """Return whether the only news is a change or a fresh recovery, while the other alerts are recovering too."""
        due = {service: step for service, step in steps.items() if step.kind}
        if not due or any(step.reason != CHANGED or service not in tracked.parts for service, step in due.items()):
            return False
        ended = [tracked.alerts[service].changed_at for service, step in due.items() if step.kind == "resolve"]
        is_fresh, rest = all(abs(at - each) < MERGE_SECONDS for each in ended), remaining(steps)
        return is_fresh and bool(rest) and all(self._ends_soon(tracked, service) for service in rest)

    def _ends_soon(self, tracked: Tracked, service: str) -> bool:
        """Return whether an outage has had a good result. A return or a partial failure needs long to recover."""
        part = tracked.parts[service]
        return not (part.returns or part.down_since == 0 or self.is_failing(tracked.incident, service))

    def _follow_names(self, record: Record, tracked: Tracked) -> None:
        """Follow renamed services, and an incident that an older release did not divide into parts."""
        told, alerts, renamed = record.told, tracked.alerts, self._inventory.renames.name
        if "" in told and "" not in alerts:
            record.told = {name: replace(told[""], service=name, extent=tracked.extent(name)) for name in alerts}
        elif not told.keys() <= alerts.keys():
            names = {name: name if name in alerts else renamed(name) for name in told}
            record.told = {names[name]: replace(each, service=names[name]) for name, each in told.items()}
