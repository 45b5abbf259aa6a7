"""Keep what one destination was told of one incident, and work out the one message for its next steps (pure)."""

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Self

from cfa.delivery.comparison import ACKNOWLEDGED, CHANGED, Step
from cfa.incidents.alert_status import AlertStatus
from cfa.incidents.incident import alerts_of
from cfa.incidents.notification import (
    FOLLOWS,
    JOINED,
    REMINDER,
    TICKET_SUFFIX,
    Notification,
    NotificationKind,
    PagerEvent,
    Reported,
    Stage,
)
from fivenines_core.wire.flapping import RETURNED, STAYS_DOWN

_RANKS = {RETURNED: 1, JOINED: 2, FOLLOWS: 3, ACKNOWLEDGED: 4, CHANGED: 6, REMINDER: 7}
"""Of several reasons for an update, the message gives the first. Any other reason has rank 5."""
_TRIGGER, _RESOLVE = PagerEvent("trigger"), PagerEvent("resolve")


@dataclass(slots=True)
class Record:
    """One destination's record. ``counts`` has the latest number of each kind, and ``sent_at`` is for waiting."""

    told: dict[str, Reported] = field(default_factory=dict)
    counts: Counter[str] = field(default_factory=Counter)
    held: tuple[str, ...] = ()
    last: Notification | None = None
    sent_at: float = 0.0

    @classmethod
    def after(cls, last: Notification, counts: Counter[str], now: float) -> Self:
        """Rebuild a record from the latest notification. No time lies ahead, even if the clock was set back."""
        told, held = (last.told, last.held) if last.events is not None else _implied_by(last)
        recalled = {
            each.service: replace(each, at=min(each.at, now), reminded_at=min(each.reminded_at, now)) for each in told
        }
        return cls(recalled, counts, held, last, min(last.at, now))

    @property
    def open(self) -> list[Reported]:
        """The alerts whose end the destination has yet to hear."""
        return [told for told in self.told.values() if told.stage != "resolved"]

    def add(self, message: Notification, now: float) -> None:
        """Record a message that has been planned."""
        self.told = {told.service: told for told in message.told}
        self.counts[message.notify], self.held, self.last, self.sent_at = message.n, message.held, message, now

    def message_for(self, steps: Mapping[str, Step]) -> tuple[NotificationKind, str] | None:
        """Return the kind and the reason of the message that carries all steps, or None if they need none."""
        due = [step for step in steps.values() if step.kind]
        has_only_tickets = all(told.stage == "ticket" for told in self.open)
        if opening := next((step for step in due if step.kind in ("trigger", "ticket")), None):
            return opening.kind or "trigger", opening.reason
        if due and not remaining(steps):
            return "ticket" if has_only_tickets else "resolve", ""
        if not due or (has_only_tickets and all(step.kind == "resolve" for step in due)):
            return None
        return "update", min((step.reason for step in due), key=lambda reason: _RANKS.get(reason, 5))

    def pager_events(
        self, kind: NotificationKind, reason: str, steps: Mapping[str, Step], alerts: Mapping[str, AlertStatus]
    ) -> tuple[PagerEvent, ...]:
        """Return what a message does in a pager, which must never be told the end of an alert that it does not have."""
        if not remaining(steps):
            is_missed = kind == "ticket" and not self.open
            missed = (PagerEvent("trigger", TICKET_SUFFIX), PagerEvent("resolve", TICKET_SUFFIX))
            return missed if is_missed else tuple(PagerEvent("resolve", suffix) for suffix in self.held)
        if kind == "ticket":
            return (PagerEvent("trigger", TICKET_SUFFIX),)
        if "" not in self.held:
            return (_TRIGGER,) if kind == "trigger" or reason == RETURNED else ()
        if kind == "update":
            is_news = reason == ACKNOWLEDGED or any(alerts[service].is_audible for service in remaining(steps))
            return (PagerEvent("update"),) if is_news and reason != REMINDER else ()
        # A trigger for an open alert wakes nobody, and somebody may have acknowledged that alert in the pager.
        unpaged = {told.service for told in self.open if told.stage == "returned"} & set(remaining(steps))
        paging = [alerts[name] for name, step in steps.items() if step.kind == "trigger" or name in unpaged]
        return (_TRIGGER,) if all(map(self._has_woken_for, paging)) else (_RESOLVE, _TRIGGER)

    def _has_woken_for(self, alert: AlertStatus) -> bool:
        """Return whether a pager's alert was opened for this very failure, and has not lost its acknowledgement."""
        told = self.told.get(alert.service)
        is_current = told is not None and told.stage != "resolved" and told.woken_for == alert.returns
        return is_current and told is not None and (told.stage != "acknowledged" or alert.reason == STAYS_DOWN)

    def held_after(self, events: tuple[PagerEvent, ...]) -> tuple[str, ...]:
        """Return the suffixes of a pager's open alerts after these events."""
        is_open = dict.fromkeys(self.held, True) | {event.suffix: event.action != "resolve" for event in events}
        return tuple(suffix for suffix in is_open if is_open[suffix])


def remaining(steps: Mapping[str, Step]) -> list[str]:
    """Return the services whose alerts are open at the destination after these steps."""
    return [service for service, step in steps.items() if step.told and step.told.stage != "resolved"]


def _implied_by(last: Notification) -> tuple[tuple[Reported, ...], tuple[str, ...]]:
    """Return what a destination knew after a notification of release 7a433890 or earlier, and what a pager held."""
    incident, reminded_at = last.incident, last.at if last.reason == REMINDER else 0.0
    stage: Stage = "acknowledged" if incident.acknowledged_at else "page" if incident.paged_at else "returned"
    stage = "resolved" if last.is_end else "ticket" if last.notify == "ticket" else stage
    told = Reported(
        "",
        stage,
        incident.paged_at or last.at,
        reminded_at=reminded_at,
        woken_for=0,
        page_sent_at=incident.paged_at or 0.0,
    )
    held = {"ticket": ("", TICKET_SUFFIX), "resolved": (), "returned": ()}.get(stage, ("",))
    return tuple(
        replace(told, service=each.service) for each in alerts_of(incident) if each.phase == "firing" or last.is_end
    ), held
