"""Compare what one destination is owed of an alert with what it was told, and name the message that is due (pure).

``docs/reference/incidents.md`` has these rules as a table. No rule looks at an event, so a message that is owed stays
owed until it has been planned.
"""

from dataclasses import dataclass, replace
from typing import Literal, NamedTuple

from cfa.incidents.alert_status import OUTLASTED, AlertStatus
from cfa.incidents.notification import FOLLOWS, JOINED, REMINDER, NotificationKind, Reported, Stage
from fivenines_core.wire.flapping import RETURNED

ACKNOWLEDGED, CHANGED = "acknowledged", "changed"

Level = Literal["nothing", "ticket", "reports", "return", "page", "missed"]
"""What an alert calls for. ``reports`` is a ticket for each change, and ``missed`` a page for an outage that is over."""


class Claim(NamedTuple):
    """A destination's right to an alert: by its routes, after an escalation's time, or for an ``overdue`` one."""

    origin: Literal["route", "escalation", "fallback"] = "route"
    after_seconds: float = 0.0
    overdue: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class Position:
    """One alert at one destination. ``claim`` is None if it is not owed there, although it may have been ``told``.

    * ``extent``: the checks and addresses that fail, or those last reported if it is too soon for another update.
    * ``carrier``: the page for another alert of the incident that this one may ride along with.
    * ``was_named``: a message named it a moment ago, while it was pending.
    * ``has_cause``: the destination was paged for a service that this one needs, and that still explains it.
    * ``is_after_hours``: the destination takes no new tickets at this time of day.
    """

    alert: AlertStatus
    level: Level
    told: Reported | None
    claim: Claim | None
    extent: str = ""
    carrier: Reported | None = None
    was_named: bool = False
    has_cause: bool = False
    is_reminder_due: bool = False
    is_after_hours: bool = False

    def reported(self, stage: Stage, at: float) -> Reported:
        """Return what the destination knows after a message that brings it up to date."""
        alert = self.alert
        return Reported(
            alert.service, stage, at, alert.pages, alert.changes, self.extent, page_sent_at=alert.changed_at
        )


class Step(NamedTuple):
    """The alert's new record at the destination, and the kind and reason of a message if one is needed."""

    told: Reported | None
    kind: NotificationKind | None = None
    reason: str = ""


def compare(position: Position, now: float) -> Step:
    """Return the next step for an alert at a destination. ``now`` is on the clock for waiting."""
    alert, level = position.alert, position.level if position.claim else "nothing"
    told = position.told if position.told and position.told.stage != "resolved" else None
    page = told if told and told.stage != "ticket" else None
    if told and alert.phase == "ended":
        return Step(replace(told, stage="resolved"), "resolve", CHANGED)
    if level == "missed" and position.told is None:
        return Step(position.reported("resolved", now), "resolve", CHANGED)
    if level in ("ticket", "reports") and (told is None or (level == "reports" and alert.changes > told.changes)):
        if position.is_after_hours:
            return Step(position.told)
        return Step(position.reported("ticket", now), "ticket", alert.reason)
    if level in ("page", "return") and (page is None or alert.pages > page.pages):
        return _announce(position, page, now)
    return _follow_up(position, page) if page else Step(position.told)


def _announce(position: Position, page: Reported | None, now: float) -> Step:
    """Return the step for an alert that calls for a page. ``page`` is the one that this outage has had here already."""
    alert, carrier, origin = position.alert, position.carrier, position.claim and position.claim.origin
    if page and page.stage in ("page", "acknowledged") and alert.reason == OUTLASTED:
        return Step(replace(page, pages=alert.pages), "update", OUTLASTED)
    if carrier and (origin != "escalation" or carrier.stage == "page"):
        rider = position.reported("page", carrier.at if carrier.stage == "page" else now)
        is_known = position.was_named or page is not None
        return Step(replace(rider, page_sent_at=carrier.page_sent_at), None if is_known else "update", JOINED)
    if position.has_cause:
        return Step(position.reported("named", now), None if page else "update", FOLLOWS)
    if position.level == "return" and origin == "route":
        returned = replace(position.reported("returned", now), woken_for=alert.returns if position.was_named else None)
        return Step(returned, None if position.was_named else "update", RETURNED)
    return Step(position.reported("page", now), "trigger", alert.reason)


def _follow_up(position: Position, page: Reported) -> Step:
    """Return the step for an alert whose page the destination has."""
    alert = position.alert
    if alert.acknowledged_at is not None and page.stage in ("page", "returned"):
        return Step(replace(page, stage="acknowledged"), "update", ACKNOWLEDGED)
    if alert.muted_by:
        return Step(page)
    if alert.changes > page.changes:
        return Step(replace(page, changes=alert.changes, extent=position.extent), "update", alert.reason)
    if position.extent != page.extent:
        return Step(replace(page, extent=position.extent), "update", CHANGED)
    return Step(page, "update", REMINDER) if position.is_reminder_due else Step(page)
