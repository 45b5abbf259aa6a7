"""Decide what a message does in a pager, by a table of the states of the pager's alert (pure).

A chat shows every message. A pager, such as PagerDuty, instead receives *events* that open, update or close its own
alerts, and wakes somebody only when an alert opens. It identifies each alert by a *key*. An incident has two keys
there, one for its page and one for its ticket, each made of the incident's id and a *suffix*. ``record.held`` lists the
suffixes of the alerts that the pager has open.

A *return* is a failure of a service soon after its recovery. A return is announced by an update, and gets a page only
if it lasts.
"""

from collections.abc import Mapping
from enum import Enum, auto
from types import MappingProxyType

from cfa.delivery.comparison import ACKNOWLEDGED, Steps, services_still_open
from cfa.delivery.record import Record
from cfa.incidents.alert_status import AlertStatus
from cfa.incidents.notification import PAGE_SUFFIX, REMINDER, TICKET_SUFFIX, NotificationKind, PagerEvent
from fivenines_core.wire.flapping import RETURNED, STAYS_DOWN


class PageState(Enum):
    """The state of the alert under the page's key."""

    CLOSED = auto()
    OPEN = auto()


class PagerSignal(Enum):
    """What a message means to a pager."""

    PAGE = auto()
    """Somebody must be woken."""
    PAGE_FOR_KNOWN_FAILURE = auto()
    """A page for a return that has lasted, when the update about that return has already opened the pager's alert."""
    RETURN = auto()
    """An update that announces a return."""
    NEWS = auto()
    """Any other update that the pager's open alert should show."""
    NO_NEWS = auto()
    """A reminder, which pagers send by themselves, or an update while all alerts are muted."""
    TICKET = auto()
    MISSED_OUTAGE = auto()
    """An outage that was over before the pager heard of it."""


OPEN_PAGE = PagerEvent("trigger", PAGE_SUFFIX)
UPDATE_PAGE = PagerEvent("update", PAGE_SUFFIX)
CLOSE_PAGE = PagerEvent("resolve", PAGE_SUFFIX)
OPEN_TICKET = PagerEvent("trigger", TICKET_SUFFIX)
CLOSE_TICKET = PagerEvent("resolve", TICKET_SUFFIX)

EVENTS: Mapping[tuple[PageState, PagerSignal], tuple[PagerEvent, ...]] = MappingProxyType(
    {
        (PageState.CLOSED, PagerSignal.PAGE): (OPEN_PAGE,),
        (PageState.CLOSED, PagerSignal.PAGE_FOR_KNOWN_FAILURE): (OPEN_PAGE,),
        # The pager would otherwise show an all-clear while the service fails.
        (PageState.CLOSED, PagerSignal.RETURN): (OPEN_PAGE,),
        # An update for a key that is not open would open it, and wake somebody.
        (PageState.CLOSED, PagerSignal.NEWS): (),
        (PageState.CLOSED, PagerSignal.NO_NEWS): (),
        (PageState.CLOSED, PagerSignal.TICKET): (OPEN_TICKET,),
        # This leaves a trace of the outage, and wakes nobody.
        (PageState.CLOSED, PagerSignal.MISSED_OUTAGE): (OPEN_TICKET, CLOSE_TICKET),
        # A trigger for an open alert wakes nobody, and somebody may have acknowledged that alert in the pager. So the
        # alert is closed and opened again.
        (PageState.OPEN, PagerSignal.PAGE): (CLOSE_PAGE, OPEN_PAGE),
        # Somebody was woken for this failure already, so a trigger that wakes nobody is enough.
        (PageState.OPEN, PagerSignal.PAGE_FOR_KNOWN_FAILURE): (OPEN_PAGE,),
        (PageState.OPEN, PagerSignal.RETURN): (UPDATE_PAGE,),
        (PageState.OPEN, PagerSignal.NEWS): (UPDATE_PAGE,),
        (PageState.OPEN, PagerSignal.NO_NEWS): (),
        (PageState.OPEN, PagerSignal.TICKET): (OPEN_TICKET,),
        (PageState.OPEN, PagerSignal.MISSED_OUTAGE): (OPEN_TICKET, CLOSE_TICKET),
    }
)
"""The events for each state and signal.

A message that ends the destination's last open alert does not use this table. It closes whichever keys are open.
"""


def pager_events(
    record: Record, kind: NotificationKind, reason: str, steps: Steps, alerts: Mapping[str, AlertStatus]
) -> tuple[PagerEvent, ...]:
    """Return the pager events for a message of this ``kind`` and ``reason``.

    ``record`` is what the pager was told before. ``steps`` says, for each service, what the message tells the pager.
    """
    still_open = services_still_open(steps)
    if not still_open:
        # Nothing stays open, so this message is normally an all-clear. But if the pager knew of no open alert
        # (``record.open`` is empty), a ticket reports an outage that began and ended without the pager hearing of it.
        if record.open or kind != "ticket":
            return close_all(record.held)
        signal = PagerSignal.MISSED_OUTAGE
    elif kind == "ticket":
        signal = PagerSignal.TICKET
    elif kind == "update":
        signal = _signal_of_update(reason, [alerts[service] for service in still_open])
    else:
        signal = _signal_of_page(record, steps, alerts)
    state = PageState.OPEN if PAGE_SUFFIX in record.held else PageState.CLOSED
    return EVENTS[state, signal]


def close_all(held: tuple[str, ...]) -> tuple[PagerEvent, ...]:
    """Return the events that close the pager's open alerts, whose suffixes are ``held``."""
    return tuple(PagerEvent("resolve", suffix) for suffix in held)


def held_after(held: tuple[str, ...], events: tuple[PagerEvent, ...]) -> tuple[str, ...]:
    """Return the suffixes of a pager's open alerts after these events."""
    is_open = dict.fromkeys(held, True)
    for event in events:
        is_open[event.suffix] = event.action != "resolve"
    return tuple(suffix for suffix in is_open if is_open[suffix])


def _signal_of_update(reason: str, open_alerts: list[AlertStatus]) -> PagerSignal:
    if reason == RETURNED:
        return PagerSignal.RETURN
    if reason == REMINDER:
        return PagerSignal.NO_NEWS
    if reason == ACKNOWLEDGED or any(alert.is_firing_unmuted for alert in open_alerts):
        return PagerSignal.NEWS
    return PagerSignal.NO_NEWS


def _signal_of_page(record: Record, steps: Steps, alerts: Mapping[str, AlertStatus]) -> PagerSignal:
    """Return PAGE if the message pages for any failure for which the pager has not woken somebody yet."""
    for service, step in steps.items():
        told = record.open_alert(service)  # what the pager knows of this service's open alert, if it has one
        has_own_page = step.kind == "trigger"
        # A page also lists the services whose return has had only an update so far, so it is their page too.
        is_unpaged_return = told is not None and told.stage == "returned" and step.stays_open
        if (has_own_page or is_unpaged_return) and not _has_woken_for(record, alerts[service]):
            return PagerSignal.PAGE
    return PagerSignal.PAGE_FOR_KNOWN_FAILURE


def _has_woken_for(record: Record, alert: AlertStatus) -> bool:
    """Return whether the pager's alert was opened for this very failure, so that nobody has to be woken again."""
    told = record.open_alert(alert.service)
    # woken_for is the service's count of returns when the pager's alert was opened. Another count is another failure.
    if told is None or told.woken_for != alert.returns:
        return False
    # Somebody who has acknowledged a return knows that it may last, and is not woken again when it does (STAYS_DOWN).
    # Any other page after an acknowledgement must wake them.
    return told.stage != "acknowledged" or alert.reason == STAYS_DOWN
