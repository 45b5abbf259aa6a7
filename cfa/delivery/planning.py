"""Turn incident events into notifications for each destination, and compute retry delays (pure).

A page is sent as a ``trigger``, followed by any ``update`` and a final ``resolve``. A less urgent incident is sent as a
``ticket`` when it opens and again when it closes.

A notification is identified by its incident, its kind (``notify``), its number within that kind (``n``) and its
destination. A replay after kill -9 plans the same notifications again, and the outbox table ignores the duplicates.
"""

from collections import Counter
from typing import Self

import msgspec

from cfa.delivery.routes import Routes
from cfa.incidents.incident import Incident, IncidentEvent, with_table_alias
from cfa.incidents.notification import ALREADY_NAMED, REMINDER, Notification, NotificationKind
from cfa.messages.titles import NO_INVENTORY, title_of
from fivenines_core.model.inventory import Inventory

MAX_TRACKED_INCIDENTS = 1000
"""Number of incidents that the planner remembers: far more than can be open at a time."""
BACKOFF_FIRST_SECONDS = 0.5
MAX_BACKOFF_SECONDS = 60.0


class _PlannerState(msgspec.Struct, frozen=True):
    """The stored form of :class:`Planner`, by incident id. ``told`` holds the destinations that were notified."""

    counts: dict[str, dict[str, int]]
    labels: dict[str, dict[str, str]]
    told: dict[str, dict[str, str]] = {}
    titles: dict[str, str] = {}


ALERT_NAMES = {
    "latency": "SlowAnswers",
    "durability": "DurabilityAlarm",
    "monitoring": "CanariesSilent",
    "fire_drill": "FireDrill",
}
"""Alertmanager's name of an incident, by its category; all others are ``CustomerFacingAlarm``."""

INTERNAL_ALERT_NAMES = {
    "destination": "PagerPathBroken",
    "task": "JudgementTaskFails",
    "fire_drill": "FireDrillLate",
    "trouble": "MonitorInTrouble",
}
"""The alert name of an incident about the alarm engine itself, by the key in its scope."""


def alert_name(incident: Incident) -> str:
    """Return the incident's alert name, as used in Alertmanager, PagerDuty and mail."""
    internal_names = (
        INTERNAL_ALERT_NAMES[key] for key in incident.scope if incident.is_internal and key in INTERNAL_ALERT_NAMES
    )
    return next(internal_names, ALERT_NAMES.get(incident.category, "CustomerFacingAlarm"))


def alert_labels(incident: Incident, region: str) -> dict[str, str]:
    """Return the incident's bounded set of alert labels: name, severity, scope and affected operations."""
    scope = {key: value for key, value in with_table_alias(incident.scope).items() if key != "region"}
    return {
        "alertname": alert_name(incident),
        "severity": incident.severity,
        "region": incident.scope.get("region", region),
        **({"service": incident.services[0]} if len(incident.services) == 1 else {}),
        **scope,
        "operations": ",".join(incident.operations),
        "side": incident.side,
        "incident": incident.id,
        **({"test": "true"} if incident.is_test else {}),
    }


def build_notification(
    event: IncidentEvent, kind: NotificationKind, n: int, destination: str, *, labels: dict[str, str], title: str
) -> Notification:
    """Build the ``n``-th notification of its kind.

    A ticket's closing is numbered at least 2, because the caller may not remember that it sent the opening.
    """
    min_number = 2 if kind == "ticket" and event.incident.state == "closed" else 1
    return Notification(
        incident=event.incident,
        notify=kind,
        n=max(min_number, n),
        destination=destination,
        at=event.at,
        reason=event.reason,
        labels=labels,
        title=title,
    )


class Planner:
    """Turns incident events into notifications, and counts how many of each kind every incident has had.

    Closed incidents are remembered too. If one were reopened and its trigger reused the first trigger's number, the
    outbox would drop it as a duplicate and a page would be lost. Only the newest ``MAX_TRACKED_INCIDENTS`` are kept.
    """

    def __init__(self, routes: Routes | tuple[str, ...], region: str, inventory: Inventory = NO_INVENTORY) -> None:
        self._routes = routes if isinstance(routes, Routes) else Routes.everywhere(routes)
        self._region, self._inventory = region, inventory
        self._counts: dict[str, Counter[str]] = {}
        self._labels: dict[str, dict[str, str]] = {}
        self._titles: dict[str, str] = {}
        self._notified: dict[str, dict[str, str]] = {}
        """For each incident, the destinations that were notified and at which level: ``page`` or ``ticket``."""

    def plan(self, event: IncidentEvent) -> tuple[Notification, ...]:
        """Return the notifications for one event, one per destination."""
        kind, incident = _notification_kind(event), event.incident
        opens_no_ticket = incident.muted_by or incident.severity == "page"
        if kind is None or (kind == "ticket" and opens_no_ticket and incident.id not in self._notified):
            return ()
        return self._build_notifications(event, kind)

    def _build_notifications(self, event: IncidentEvent, kind: NotificationKind) -> tuple[Notification, ...]:
        incident = event.incident
        counts = self._counts.setdefault(incident.id, Counter())
        while len(self._counts) > MAX_TRACKED_INCIDENTS:
            oldest = next(iter(self._counts))
            del self._counts[oldest]
            for name in (oldest, f"{oldest}/ticket"):
                self._labels.pop(name, None)
                self._titles.pop(name, None)
            self._notified.pop(oldest, None)
        # Destinations that got a ticket learn of the end through another ticket.
        counts.update({kind, "ticket"} if kind == "resolve" else {kind})
        return tuple(
            self._with_original_labels(event, destination_kind, counts[destination_kind], destination)
            for destination, destination_kind in self._choose_recipients(incident, kind)
            if destination_kind != "update" or self._needs_update(event, destination)
        )

    def _needs_update(self, event: IncidentEvent, destination: str) -> bool:
        """Return whether an update tells a destination something, and would not wake anyone by mistake.

        PagerDuty and Alertmanager repeat pages themselves, so they get no reminders. They also treat any alert after a
        resolve as a new page. When an outage returns, they are therefore notified only once it pages again.
        """
        is_quiet = event.reason == REMINDER or event.incident.paged_at is None
        return event.reason != ALREADY_NAMED and not (is_quiet and destination in self._routes.repeating)

    def _with_original_labels(
        self, event: IncidentEvent, kind: NotificationKind, n: int, destination: str
    ) -> Notification:
        """Build a notification with the same labels and title as the incident's first, so that receivers match them.

        Tickets keep separate labels. Otherwise an incident that began as a ticket would still carry that severity when
        it pages.
        """
        name = f"{event.incident.id}/ticket" if kind == "ticket" else event.incident.id
        labels = self._labels.setdefault(name, alert_labels(event.incident, self._region))
        title = self._titles.setdefault(name, title_of(event.incident, self._inventory))
        return build_notification(event, kind, n, destination, labels=labels, title=title)

    def _choose_recipients(self, incident: Incident, kind: NotificationKind) -> list[tuple[str, NotificationKind]]:
        """Return each destination to notify, with the kind of notification that it gets.

        A destination that was notified of an incident is also notified of its end, even if the routes no longer match.
        If an incident grows to match a new route, that route's destinations get the update as a ``trigger``, because it
        is the first that they receive.
        """
        notified = self._notified.setdefault(incident.id, {})
        routed = self._routes.destinations_for(incident, "ticket" if kind == "ticket" else "page")
        if notified and kind == "ticket" and incident.state == "closed":
            routed = tuple(name for name in routed if name in notified)
        if incident.is_about_delivery:  # a broken destination is not notified about itself
            routed = tuple(name for name in routed if name != incident.scope["destination"])
        paged = [name for name in self._routes.names if notified.get(name) == "page"]
        recipients: dict[str, NotificationKind] = {}
        if kind in ("ticket", "resolve"):  # destinations that got only the ticket learn that it is over
            recipients |= {name: "ticket" for name in self._routes.names if notified.get(name) == "ticket"}
        if kind in ("ticket", "trigger") or not paged:
            recipients |= dict.fromkeys(routed, kind)
        elif kind == "update":
            recipients |= {name: "trigger" for name in routed if name not in paged}
        if kind in ("update", "resolve"):
            recipients |= dict.fromkeys(paged, kind)
        for name, sent_kind in recipients.items():
            notified[name] = "ticket" if sent_kind == "ticket" and notified.get(name) != "page" else "page"
        return list(recipients.items())

    def snapshot(self) -> bytes:
        """Serialise the state for :meth:`restore`. Store it together with the evaluator's snapshot."""
        counts = {incident: dict(numbers) for incident, numbers in self._counts.items()}
        return msgspec.msgpack.encode(_PlannerState(counts, self._labels, self._notified, self._titles))

    @classmethod
    def restore(
        cls, routes: Routes | tuple[str, ...], region: str, data: bytes, inventory: Inventory = NO_INVENTORY
    ) -> Self:
        """Rebuild a planner from a :meth:`snapshot`. Raises ``ValueError`` on damaged bytes."""
        try:
            state = msgspec.msgpack.decode(data, type=_PlannerState)
        except msgspec.DecodeError as error:
            raise ValueError(f"damaged notices: {error}") from error
        planner = cls(routes, region, inventory)
        planner._counts = {incident: Counter(numbers) for incident, numbers in state.counts.items()}
        planner._labels = state.labels
        planner._notified = state.told
        planner._titles = state.titles
        return planner


def _notification_kind(event: IncidentEvent) -> NotificationKind | None:
    """Return the kind of notification that an event causes, or None.

    An incident of severity ``page`` uses the kind that the event names. One of severity ``ticket`` is notified when it
    opens and when it closes, and one of severity ``watch`` never. If a muted page ends, a ``ticket`` closes it at the
    destinations that were sent a ticket for it earlier.
    """
    severity, ends = event.incident.severity, event.event in ("closed", "folded")
    if severity == "page" and (event.notify or not ends):
        return event.notify
    begins = event.event in ("opened", "reopened", "unmuted") and not event.incident.muted_by
    return "ticket" if severity != "watch" and (begins or ends) else None


def retry_at(*, attempts: int, now: float, jitter: float) -> float:
    """Return the time of the next attempt after ``attempts`` failures. The delay doubles from 0.5 s to a minute.

    ``jitter`` in [0, 1) shortens the delay by up to half, so that many notifications do not retry in step.
    """
    wait = min(MAX_BACKOFF_SECONDS, BACKOFF_FIRST_SECONDS * 2.0 ** min(attempts - 1, 16))
    return now + wait * (1.0 - 0.5 * jitter)
