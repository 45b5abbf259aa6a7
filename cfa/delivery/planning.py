"""What people are told of an incident, to whom, and when a failed delivery is tried again (pure).

A notification's identity is ``(incident, notify, n, destination)``: the judgement is deterministic, so a replay after kill -9
plans the same notifications again and the outbox ignores those that it already holds.
"""

from collections import Counter
from typing import Self

import msgspec

from cfa.delivery.routes import Routes
from cfa.incidents.incident import Incident, IncidentEvent, both_spellings
from cfa.incidents.notification import Kind, Notification

REMEMBERED = 1000
"""Far more than can be open at a time."""
BACKOFF_FIRST_SECONDS = 0.5
BACKOFF_MOST_SECONDS = 60.0


class _Memory(msgspec.Struct, frozen=True):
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

OWN_ALERT_NAMES = {"destination": "PagerPathBroken", "task": "JudgementTaskFails", "fire_drill": "FireDrillLate"}
"""The name of an incident of the judgement's own machinery, by the part of the scope that names it."""


def alert_name(incident: Incident) -> str:
    """What Alertmanager, PagerDuty and mail call it."""
    own = (OWN_ALERT_NAMES[part] for part in incident.scope if incident.is_our_own and part in OWN_ALERT_NAMES)
    return next(own, ALERT_NAMES.get(incident.category, "CustomerFacingAlarm"))


def alert_labels(incident: Incident, region: str) -> dict[str, str]:
    """A bounded set of labels: what kind of alarm, how severe, where, what is hurt."""
    scope = {key: value for key, value in both_spellings(incident.scope).items() if key != "region"}
    return {
        "alertname": alert_name(incident),
        "severity": incident.severity,
        "region": incident.scope.get("region", region),
        **scope,
        "operations": ",".join(incident.operations),
        "side": incident.side,
        "incident": incident.id,
        **({"test": "true"} if incident.is_test else {}),
    }


def title_of(incident: Incident) -> str:
    """Where and what, without what follows from it."""
    return incident.summary.partition(";")[0]


def notification(
    event: IncidentEvent, kind: Kind, n: int, destination: str, *, labels: dict[str, str], title: str
) -> Notification:
    """The ``n``-th of its kind. The end of a ticket is never the first: who ends it may not remember that it began."""
    least = 2 if kind == "ticket" and event.incident.state == "closed" else 1
    return Notification(
        incident=event.incident,
        notify=kind,
        n=max(least, n),
        destination=destination,
        at=event.at,
        reason=event.reason,
        labels=labels,
        title=title,
    )


class Planner:
    """Turns incident events into notifications; remembers how many of each kind every incident has had.

    A closed incident is remembered too: today's judgement never opens it again, but if one did, a trigger with the
    number of the first would be taken for one that has been told, and a page lost. Only the newest ``REMEMBERED`` are kept.
    """

    def __init__(self, routes: Routes | tuple[str, ...], region: str) -> None:
        self._routes = routes if isinstance(routes, Routes) else Routes.everywhere(routes)
        self._region = region
        self._counts: dict[str, Counter[str]] = {}
        self._labels: dict[str, dict[str, str]] = {}
        self._titles: dict[str, str] = {}
        self._told: dict[str, dict[str, str]] = {}
        """By incident: who was told, and of what: ``page`` or ``ticket``."""

    def plan(self, event: IncidentEvent) -> tuple[Notification, ...]:
        """The notifications that follow from one event, one per destination."""
        kind, incident = _kind(event), event.incident
        is_silent = incident.muted_by or incident.severity == "page"
        if kind is None or (kind == "ticket" and is_silent and incident.id not in self._told):
            return ()
        return self._numbered(event, kind)

    def _numbered(self, event: IncidentEvent, kind: Kind) -> tuple[Notification, ...]:
        incident = event.incident
        counts = self._counts.setdefault(incident.id, Counter())
        while len(self._counts) > REMEMBERED:
            oldest = next(iter(self._counts))
            del self._counts[oldest]
            for name in (oldest, f"{oldest}/ticket"):
                self._labels.pop(name, None)
                self._titles.pop(name, None)
            self._told.pop(oldest, None)
        counts.update(
            {kind, "ticket"} if kind == "resolve" else {kind}
        )  # those told by a ticket hear of the end by another
        return tuple(
            self._as_first_told(event, word, counts[word], destination)
            for destination, word in self._addressed(incident, kind)
        )

    def _as_first_told(self, event: IncidentEvent, kind: Kind, n: int, destination: str) -> Notification:
        """A ticket has labels and a title of its own: they would freeze the severity before the page."""
        name = f"{event.incident.id}/ticket" if kind == "ticket" else event.incident.id
        labels = self._labels.setdefault(name, alert_labels(event.incident, self._region))
        title = self._titles.setdefault(name, title_of(event.incident))
        return notification(event, kind, n, destination, labels=labels, title=title)

    def _addressed(self, incident: Incident, kind: Kind) -> list[tuple[str, Kind]]:
        """Who hears what. Whoever was told of the beginning is told of the end, whatever the routes say by then.

        An incident that has grown into somebody's route after its trigger begins for them with this change.
        """
        told = self._told.setdefault(incident.id, {})
        routed = self._routes.to(incident, "ticket" if kind == "ticket" else "page")
        if told and kind == "ticket" and incident.state == "closed":
            routed = tuple(name for name in routed if name in told)
        if incident.is_of_delivery:  # a destination is not told of itself (cfa.delivery.pager_path)
            routed = tuple(name for name in routed if name != incident.scope["destination"])
        paged = [name for name in self._routes.names if told.get(name) == "page"]
        whom: dict[str, Kind] = {}
        if kind in ("ticket", "resolve"):  # those who heard of the ticket alone learn that it is over
            whom |= {name: "ticket" for name in self._routes.names if told.get(name) == "ticket"}
        if kind in ("ticket", "trigger") or not paged:
            whom |= dict.fromkeys(routed, kind)
        elif kind == "update":
            whom |= {name: "trigger" for name in routed if name not in paged}
        if kind in ("update", "resolve"):
            whom |= dict.fromkeys(paged, kind)
        for name, word in whom.items():
            told[name] = "ticket" if word == "ticket" and told.get(name) != "page" else "page"
        return list(whom.items())

    def snapshot(self) -> bytes:
        """What :meth:`restore` needs; belongs to the same cursor as the judgement's snapshot."""
        counts = {incident: dict(numbers) for incident, numbers in self._counts.items()}
        return msgspec.msgpack.encode(_Memory(counts, self._labels, self._told, self._titles))

    @classmethod
    def restore(cls, routes: Routes | tuple[str, ...], region: str, data: bytes) -> Self:
        """The opposite of :meth:`snapshot`; raises ``ValueError`` on damaged bytes."""
        try:
            memory = msgspec.msgpack.decode(data, type=_Memory)
        except msgspec.DecodeError as error:
            raise ValueError(f"damaged notices: {error}") from error
        notifications = cls(routes, region)
        notifications._counts = {incident: Counter(numbers) for incident, numbers in memory.counts.items()}
        notifications._labels = memory.labels
        notifications._told = memory.told
        notifications._titles = memory.titles
        return notifications


def _kind(event: IncidentEvent) -> Kind | None:
    """Only pages wake people; a ticket is told, to those who want tickets, when it opens and when it closes; a watch is silent.

    So is the end of what would have been a page, had nobody muted it, to those who had it as a ticket before.
    """
    severity, ends = event.incident.severity, event.event in ("closed", "folded")
    if severity == "page" and (event.notify or not ends):
        return event.notify
    begins = event.event in ("opened", "reopened", "unmuted") and not event.incident.muted_by
    return "ticket" if severity != "watch" and (begins or ends) else None


def retry_at(*, attempts: int, now: float, jitter: float) -> float:
    """When to try again after ``attempts`` failures: doubling from half a second to a minute.

    ``jitter`` in [0, 1) shortens the wait by up to a half, so that many notifications do not knock in step.
    """
    wait = min(BACKOFF_MOST_SECONDS, BACKOFF_FIRST_SECONDS * 2.0 ** min(attempts - 1, 16))
    return now + wait * (1.0 - 0.5 * jitter)
