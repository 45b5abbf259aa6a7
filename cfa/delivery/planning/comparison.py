"""Compare one alert with what one destination was told about it, and say which message is due (pure).

The rules compare states rather than react to changes, so a message that is owed stays owed until it has been planned.
``docs/reference/incidents.md`` has the rules as a table, and :mod:`cfa.delivery.planning.facts` gathers the facts that
they need. The kind of message "trigger" is a page.

``told`` is the record of what the destination knows of the alert. Its ``stage`` says how the alert was reported. Its
counts of ``pages`` and ``changes`` are copied from the alert, so a higher count in the alert means news.
"""

from dataclasses import dataclass
from enum import Enum, auto
from typing import Literal, NamedTuple

from msgspec.structs import replace

from cfa.incidents.alert_status import OUTLASTED, WORSE, AlertStatus
from cfa.incidents.notification import (
    ACKNOWLEDGED,
    CAUSE_ACKNOWLEDGED,
    CAUSE_RECOVERED,
    CHANGED,
    FOLLOWS,
    JOINED,
    REMINDER,
    NotificationKind,
    Reported,
    Stage,
)
from cfa.incidents.page_stages import PageStage, in_order
from fivenines_core.wire.flapping import RETURNED


class Owed(Enum):
    """The kind of message that a destination should have received about an alert by now."""

    NOTHING = auto()
    """The alert is pending, muted or over, or it is not routed to this destination."""
    TICKET = auto()
    TICKET_FOR_EACH_CHANGE = auto()
    """Each change is news, as with a rejected reload, or with the daily figures of standing errors."""
    UPDATE_FOR_RETURN = auto()
    """The service fails again soon after its recovery, and has not yet failed for long enough to page."""
    PAGE = auto()
    CLOSED_TICKET = auto()
    """The outage was over before its page could be sent. The destination still hears that it happened."""


class Routing(NamedTuple):
    """The way by which an alert reaches a destination."""

    origin: Literal["route", "escalation", "fallback"]
    after_seconds: float = 0.0
    """For an escalation, how long the page went unacknowledged."""
    failing_destination: str = ""
    """For a fallback, the destination that has not accepted the page."""


BY_ROUTE = Routing("route")


@dataclass(frozen=True, slots=True, kw_only=True)
class AlertFacts:
    """Everything that decides which message one destination gets about one alert."""

    alert: AlertStatus
    owed: Owed
    routing: Routing | None
    """None if the alert is not routed to this destination now. If it was earlier, its end is still reported there."""
    told: Reported | None
    """What the destination knows of the alert, or None if it has never heard of the alert."""
    where_it_fails: str
    """A text that lists the failing checks, zone and address. If it changes, an update is due."""
    shared_page: Reported | None
    """A page that the destination got for another alert of the incident, if that page covers this alert too."""
    was_just_named: bool
    """True if a message named the service a moment ago, before its alert called for a page."""
    needs_own_entry: bool
    """True if the destination routes each service by itself, so that being named in another's page is not enough."""
    takes_acknowledgements: bool
    """True if people acknowledge pages in the destination itself, of which fivenines learns late or never."""
    has_page_for_cause: bool
    """True if the destination has an open page for one of the alert's causes."""
    cause_acknowledged_by: str
    """Who has acknowledged the incident's cause. Empty if nobody has, or if the destination has that alert itself."""
    has_lost_cause: bool
    """True if the latest message blamed another team's service, which has recovered while this one still fails."""
    is_reminder_due: bool
    is_after_hours: bool
    """True if the destination takes no new tickets at this time of day."""

    @property
    def origin(self) -> str | None:
        """The way by which the alert reaches the destination now, if it does."""
        return self.routing.origin if self.routing else None

    def reported(self, stage: Stage, now: float) -> Reported:
        """Return what the destination knows after a message that brings it up to date.

        The waits for reminders and escalations count from ``now``, so an earlier time continues an earlier wait.
        """
        return Reported(
            service=self.alert.service,
            stage=stage,
            at=now,
            pages=self.alert.pages,
            changes=self.alert.changes,
            where_it_fails=self.where_it_fails,
            page_sent_at=self.alert.changed_at,  # when the alert called for the page; read only if it has one
            cause_acknowledged_by=self.cause_acknowledged_by,
            entries=self.told.entries if self.told and self.told.is_open else (),
        )


class Step(NamedTuple):
    """The result of a comparison: what the destination knows afterwards, and the message that tells it.

    ``kind`` is None if no message is needed.
    """

    told: Reported | None
    kind: NotificationKind | None = None
    reason: str = ""

    @property
    def stays_open(self) -> bool:
        """True if the destination is left with an alert whose end it has yet to hear."""
        return self.told is not None and self.told.is_open


def compare(facts: AlertFacts, now: float) -> Step:
    """Return the next step for an alert at a destination.

    ``now`` comes from the clock that times reminders and escalations, which does not jump with the system clock.
    """
    alert = facts.alert
    has_never_heard = facts.told is None
    # An alert whose end the destination has heard of may fire again. It is then announced like a new one.
    open_report = facts.told if facts.told and facts.told.is_open else None

    # Whoever has heard of an alert hears of its end, even if it has since been muted or routed elsewhere.
    if open_report and alert.phase == "ended":
        return Step(replace(open_report, stage="resolved", at=now), "resolve", CHANGED)
    if facts.owed is Owed.CLOSED_TICKET and has_never_heard:
        return Step(facts.reported("resolved", now), "resolve", CHANGED)

    if _is_ticket_due(facts, open_report):
        # Nothing is recorded, so the ticket stays owed until the destination's hours begin.
        if facts.is_after_hours:
            return Step(facts.told)
        return Step(facts.reported("ticket", now), "ticket", alert.reason)

    # A ticket woke nobody. So only a page or an update counts as having announced the outage.
    announced = open_report if open_report and open_report.stage != "ticket" else None
    if facts.owed in (Owed.PAGE, Owed.UPDATE_FOR_RETURN) and (announced is None or alert.pages > announced.pages):
        return _announce(facts, announced, now)
    if announced:
        return _follow_up(facts, announced, now)
    return Step(facts.told)


def _is_ticket_due(facts: AlertFacts, told: Reported | None) -> bool:
    if facts.owed is Owed.TICKET:
        return told is None
    if facts.owed is Owed.TICKET_FOR_EACH_CHANGE:
        return told is None or facts.alert.changes > told.changes
    return False


def _announce(facts: AlertFacts, announced: Reported | None, now: float) -> Step:
    """Return the step for an alert that calls for a page, or that has returned. An update is preferred if it will do.

    ``announced`` is what an earlier page or update told the destination about this outage, if there was one.
    """
    rules = {
        PageStage.EARLIER_PAGE: _after_earlier_page,
        PageStage.SHARED_PAGE: _under_shared_page,
        PageStage.PAGE_FOR_CAUSE: _under_page_for_cause,
        PageStage.SHORT_RETURN: _as_short_return,
    }
    # The first rule that applies decides. If none does, the alert gets a page of its own.
    for _, rule in in_order(rules):
        if step := rule(facts, announced, now):
            return step
    return Step(facts.reported("page", now), "trigger", facts.alert.reason)


def _after_earlier_page(facts: AlertFacts, announced: Reported | None, _now: float, /) -> Step | None:
    """Return the step for a service that still fails after its cause has recovered, which normally pages.

    If the destination already has a page for the service itself, an update is enough, unless somebody may have
    acknowledged that page: they were told to start with the cause, and may have gone back to sleep.
    """
    alert = facts.alert
    if announced is None or not announced.has_page or alert.reason != OUTLASTED:
        return None
    may_be_acknowledged = announced.stage == "acknowledged" or facts.takes_acknowledgements
    has_relied_on_cause = may_be_acknowledged and alert.has_outlasted_causes
    if not has_relied_on_cause:
        return Step(replace(announced, pages=alert.pages), "update", OUTLASTED)
    # The first page may have been acknowledged in a pager, but fivenines has not heard so. The new page keeps the first
    # one's time, so that the wait for an escalation does not begin anew.
    if announced.awaits_acknowledgement:
        return Step(facts.reported("page", now=announced.at), "trigger", OUTLASTED)
    return None  # the first page is known to be acknowledged, so the other rules decide as for a new alert


def _under_shared_page(facts: AlertFacts, announced: Reported | None, now: float, /) -> Step | None:
    """Let services that fail together share one page.

    The alert is recorded as paged. An update adds it to the page, unless the destination knows of it already.
    """
    page = facts.shared_page
    if page is None:
        return None
    # Somebody has taken the shared page, but nobody has taken this alert. So its escalation must wake somebody.
    if facts.origin == "escalation" and page.stage == "acknowledged":
        return None
    # If the shared page is unacknowledged, this alert escalates at the same time as that page. Otherwise this alert's
    # wait for an escalation begins now.
    waiting_since = page.at if page.stage == "page" else now
    told = replace(facts.reported("page", waiting_since), page_sent_at=page.page_sent_at)
    is_known = facts.was_just_named or announced is not None
    # A service that paged before a mute, and pages again because the mute has ended (``released_at``), is known. But a
    # pager lists it only under the page from before the mute. It takes an update to list it under the shared page too.
    has_only_old_page = facts.takes_acknowledgements and announced is not None and facts.alert.released_at is not None
    if is_known and not facts.needs_own_entry and not has_only_old_page:
        return Step(told)
    return Step(told, "update", JOINED)


def _under_page_for_cause(facts: AlertFacts, announced: Reported | None, now: float, /) -> Step | None:
    """If the destination was paged for the database, only name the shop that needs the database in an update."""
    if not facts.has_page_for_cause:
        return None
    told = facts.reported("named", now)
    is_known = announced is not None and facts.alert.reason != WORSE
    return Step(told) if is_known else Step(told, "update", FOLLOWS)


def _as_short_return(facts: AlertFacts, _announced: Reported | None, now: float, /) -> Step | None:
    """Keep a flapping service from waking its team each time."""
    # A fallback or escalation destination has no earlier page that an update could add to, so it is paged.
    if facts.owed is not Owed.UPDATE_FOR_RETURN or facts.origin != "route":
        return None
    told = facts.reported("returned", now)
    if facts.was_just_named and not facts.needs_own_entry:
        # The message of a moment ago has reported this return already. Its number among the service's returns is
        # recorded as ``woken_for``, so that a pager does not wake somebody a second time if this return lasts.
        return Step(replace(told, woken_for=facts.alert.returns))
    return Step(told, "update", RETURNED)


def _follow_up(facts: AlertFacts, told: Reported, now: float) -> Step:
    """Return the step for an alert that the destination has heard of, and that calls for no further page."""
    alert = facts.alert
    # An acknowledgement is reported even for a muted alert, so that whoever was woken can go back to sleep.
    if alert.is_acknowledged and told.awaits_acknowledgement:
        acknowledged = replace(told, stage="acknowledged", cause_acknowledged_by=facts.cause_acknowledged_by)
        return Step(acknowledged, "update", ACKNOWLEDGED)
    if alert.muted_by:
        return Step(told)
    if alert.changes > told.changes:
        # The service has failed again since the destination heard of an acknowledgement. That was for the earlier
        # failure, so the alert awaits an acknowledgement again, and its reminders count from now.
        if alert.reason == RETURNED and told.stage == "acknowledged" and not alert.is_acknowledged:
            told = replace(told, stage="returned", at=now)
        return Step(replace(told, changes=alert.changes, where_it_fails=facts.where_it_fails), "update", alert.reason)
    # Whoever was told to start with the database should know that somebody else is at it.
    if facts.cause_acknowledged_by and facts.cause_acknowledged_by != told.cause_acknowledged_by:
        return Step(replace(told, cause_acknowledged_by=facts.cause_acknowledged_by), "update", CAUSE_ACKNOWLEDGED)
    if facts.has_lost_cause:
        return Step(told, "update", CAUSE_RECOVERED)
    if facts.where_it_fails != told.where_it_fails:
        return Step(replace(told, where_it_fails=facts.where_it_fails), "update", CHANGED)
    if facts.is_reminder_due:
        return Step(told, "update", REMINDER)
    return Step(told)


type Steps = dict[str, Step]
"""The steps of an incident's alerts at one destination, by service."""


def services_still_open(steps: Steps) -> list[str]:
    """Return the services whose alerts are open at the destination after these steps."""
    return [service for service, step in steps.items() if step.stays_open]
