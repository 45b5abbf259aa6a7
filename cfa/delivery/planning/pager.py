"""Decide what a message does in a pager, by a table of the pager's states (pure).

A chat shows every message. A pager, such as PagerDuty, instead keeps alerts of its own, and wakes somebody only when
one opens. It identifies each by a *key*. An incident has one key there for its ticket, and one for each of its pages.
:mod:`cfa.delivery.planning.pager_keys` carries out what is decided here.

The return of a flapping service is announced by an update, and gets a page only if it lasts.
"""

from collections.abc import Mapping
from enum import Enum, auto

from cfa.delivery.planning.comparison import Steps, services_still_open
from cfa.delivery.planning.record import Record
from cfa.incidents.alert_status import AlertStatus
from cfa.incidents.notification import ACKNOWLEDGED, REMINDER, NotificationKind, of_pages
from fivenines_core.wire.flapping import RETURNED, STAYS_DOWN


class PageState(Enum):
    """The state of an incident in a pager: OPEN while the pager has at least one of its pages open."""

    CLOSED = auto()
    OPEN = auto()


class PagerSignal(Enum):
    """The kinds of message that a pager treats differently."""

    PAGE = auto()
    """Somebody must be woken."""
    PAGE_FOR_KNOWN_FAILURE = auto()
    """A page for a return that has lasted, when the update about that return has already woken somebody."""
    RETURN = auto()
    """An update that announces a return."""
    NEWS = auto()
    """Any other update that the pager's open alert should show."""
    NO_NEWS = auto()
    """An all-clear, an update while all alerts are muted, or a reminder (pagers send their own)."""
    TICKET = auto()
    MISSED_OUTAGE = auto()
    """An outage that was over before the pager heard of it."""


class PagerAction(Enum):
    """The change that a message makes in a pager. Keys whose services have recovered are closed in any case."""

    OPEN_PAGE = auto()
    """Open a new key, which wakes somebody."""
    REPEAT_PAGE = auto()
    """Trigger a key that is open, which wakes nobody."""
    UPDATE_PAGE = auto()
    OPEN_TICKET = auto()
    LEAVE_TRACE = auto()
    """Open a ticket and close it at once."""
    NOTHING = auto()


ACTIONS: Mapping[tuple[PageState, PagerSignal], PagerAction] = frozendict(
    {
        (PageState.CLOSED, PagerSignal.PAGE): PagerAction.OPEN_PAGE,
        (PageState.CLOSED, PagerSignal.PAGE_FOR_KNOWN_FAILURE): PagerAction.OPEN_PAGE,
        # The pager would otherwise show an all-clear while the service fails.
        (PageState.CLOSED, PagerSignal.RETURN): PagerAction.OPEN_PAGE,
        # An update for a key that is not open would open it, and wake somebody.
        (PageState.CLOSED, PagerSignal.NEWS): PagerAction.NOTHING,
        (PageState.CLOSED, PagerSignal.NO_NEWS): PagerAction.NOTHING,
        (PageState.CLOSED, PagerSignal.TICKET): PagerAction.OPEN_TICKET,
        (PageState.CLOSED, PagerSignal.MISSED_OUTAGE): PagerAction.LEAVE_TRACE,
        # Somebody may have acknowledged the open page in the pager, so only another key is sure to wake them.
        (PageState.OPEN, PagerSignal.PAGE): PagerAction.OPEN_PAGE,
        (PageState.OPEN, PagerSignal.PAGE_FOR_KNOWN_FAILURE): PagerAction.REPEAT_PAGE,
        (PageState.OPEN, PagerSignal.RETURN): PagerAction.UPDATE_PAGE,
        (PageState.OPEN, PagerSignal.NEWS): PagerAction.UPDATE_PAGE,
        (PageState.OPEN, PagerSignal.NO_NEWS): PagerAction.NOTHING,
        (PageState.OPEN, PagerSignal.TICKET): PagerAction.OPEN_TICKET,
        (PageState.OPEN, PagerSignal.MISSED_OUTAGE): PagerAction.LEAVE_TRACE,
    }
)


def pager_action(
    record: Record, kind: NotificationKind, reason: str, steps: Steps, alerts: Mapping[str, AlertStatus]
) -> PagerAction:
    """Return what a message of this ``kind`` and ``reason`` does in a pager.

    ``record`` is what the pager was told before. ``steps`` says, for each service, what the message tells the pager.
    """
    still_open = services_still_open(steps)
    if not still_open:
        # Nothing stays open, so this message is normally an all-clear. But if the pager knew of no open alert
        # (``record.open`` is empty), a ticket reports an outage that began and ended without the pager hearing of it.
        was_missed = kind == "ticket" and not record.open
        signal = PagerSignal.MISSED_OUTAGE if was_missed else PagerSignal.NO_NEWS
    elif kind == "ticket":
        signal = PagerSignal.TICKET
    elif kind == "update":
        signal = _signal_of_update(reason, [alerts[service] for service in still_open])
    else:
        signal = _signal_of_page(record, steps, alerts)
    # ``record.held`` lists the keys that are open in the pager, and ``of_pages`` leaves out the ticket's.
    state = PageState.OPEN if of_pages(record.held) else PageState.CLOSED
    return ACTIONS[state, signal]


def _signal_of_update(reason: str, open_alerts: list[AlertStatus]) -> PagerSignal:
    if reason == RETURNED:
        return PagerSignal.RETURN
    if reason == REMINDER:
        return PagerSignal.NO_NEWS
    if reason == ACKNOWLEDGED or any(alert.is_firing_unmuted for alert in open_alerts):
        return PagerSignal.NEWS
    return PagerSignal.NO_NEWS


def _signal_of_page(record: Record, steps: Steps, alerts: Mapping[str, AlertStatus]) -> PagerSignal:
    """Return PAGE if the message pages for anything for which the pager has not woken somebody yet."""
    for service, step in steps.items():
        told = record.open_alert(service)  # what the pager knows of this service's open alert, if it has one
        has_own_page = step.kind == "trigger"
        # Any reason other than a lasting return, such as the end of a mute, is news even if the failure is known.
        if has_own_page and step.reason != STAYS_DOWN:
            return PagerSignal.PAGE
        # A page also lists the services whose return has had only an update so far, so it is their page too.
        is_unpaged_return = told is not None and told.stage == "returned" and step.stays_open
        if (has_own_page or is_unpaged_return) and not _has_woken_for(record, alerts[service]):
            return PagerSignal.PAGE
    return PagerSignal.PAGE_FOR_KNOWN_FAILURE


def _has_woken_for(record: Record, alert: AlertStatus) -> bool:
    """Return whether one of the pager's keys was opened for this very failure."""
    told = record.open_alert(alert.service)
    # woken_for is the service's count of returns when the key was opened. Another count is another failure.
    return told is not None and told.woken_for == alert.returns
