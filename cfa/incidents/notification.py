"""Define a notification (one message about an incident to one destination) and its delivery states (pure).

One notification can be about the alerts of several services. A pager keeps alerts of its own, which fivenines opens,
updates and resolves by a *key*: the incident's id followed by a suffix.

This module only defines the records. :mod:`cfa.delivery` fills them in and reads them.
"""

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Literal, NamedTuple

import msgspec

from cfa.incidents.incident import Incident
from fivenines_core.model.grouping import group_by
from fivenines_core.wire.marks import NEVER

NotificationKind = Literal["trigger", "update", "resolve", "ticket"]
"""A ``trigger`` is a page. A ``ticket`` is any message about a ticket, including the one that closes it."""

Stage = Literal["ticket", "named", "returned", "page", "acknowledged", "resolved"]
"""What a destination has been told about an alert.

* ``ticket``: the destination got a ticket.
* ``named``: an update said that the service fails because a service that it needs is down. The alert has no page of its
  own.
* ``returned``: an update said that the service fails again soon after recovering. This *return* has not paged yet.
* ``page``: the destination got the alert's own page, or a page that the alert shares with others.
* ``acknowledged``: the destination was told that somebody has acknowledged the alert.
* ``resolved``: the destination was told that the alert is over.
"""

LOG = "log"
"""The name of the log destination, which always exists."""

REMINDER = "reminder"
"""The reason of an update that repeats an unacknowledged page."""
JOINED = "joined"
"""The reason of an update that adds a service to a page that the destination has."""
FOLLOWS = "follows"
"""The reason of an update that says that a service fails because a service that it needs is down."""
ACKNOWLEDGED = "acknowledged"
"""The reason of an update that says who has taken an alert."""
CAUSE_ACKNOWLEDGED = "cause_acknowledged"
"""The reason of an update that says who has taken the alert of a needed service that is not the destination's own."""
CAUSE_RECOVERED = "cause_recovered"
"""The reason of an update that says that such a needed service is back, while the destination's own still fails."""
CHANGED = "changed"
"""The reason of an update that says that other checks of a service fail, or that it has recovered."""

FIRST_PAGE_SUFFIX = ""
"""The suffix of the key of an incident's first page in a pager. It is empty, so the key is just the incident's id."""
_LATER_PAGE_PREFIX = ".page-"
TICKET_SUFFIX = ".ticket"
"""The suffix of a ticket's key.

A ticket may become a page. The two need different keys, because a pager wakes nobody for a key that is already open.
"""

UNANSWERED_SECONDS = 5.0
"""The time after which an unanswered notification counts as undelivered. It is not resent: it may have arrived."""
ABANDON_AFTER_SECONDS = 24 * 3600.0
"""The age at which an undelivered notification is abandoned, unless it is the page of an open incident."""


def page_suffix(number: int) -> str:
    """Return the suffix of the key of an incident's page in a pager, counted from 1.

    Each page has its own key, because a pager wakes nobody for a key that is already open.
    """
    return FIRST_PAGE_SUFFIX if number == 1 else f"{_LATER_PAGE_PREFIX}{number}"


def page_number(suffix: str) -> int:
    """Return the number of the page whose key has this suffix."""
    return 1 if suffix == FIRST_PAGE_SUFFIX else int(suffix.removeprefix(_LATER_PAGE_PREFIX))


def of_pages(suffixes: Iterable[str]) -> list[str]:
    """Return the suffixes that belong to pages, and not to the ticket."""
    return [suffix for suffix in suffixes if suffix != TICKET_SUFFIX]


class PagerEntry(msgspec.Struct, frozen=True):
    """One service under one key of a pager. The key stays open for as long as it has an entry."""

    service: str
    suffix: str
    labels: dict[str, str] = {}
    """The labels by which Alertmanager knows the entry. Other destinations need none."""
    is_borrowed: bool = False
    """True if the page is that of a service that this one needs. The entry ends once the service has its own page."""


class Reported(msgspec.Struct, frozen=True):
    """One alert as it was last reported to a destination.

    ``at`` and ``reminded_at`` are on delivery's *clock for waiting*, which does not jump when the system's time is
    changed.
    """

    service: str
    stage: Stage
    at: float
    """When delivery decided to send the page, the ticket or the end. Escalations and reminders count from then."""
    pages: int = 0
    """How many pages the alert had called for when it was last reported. If it has more now, another page is owed."""
    changes: int = 0
    """How often the alert had changed when it was last reported. If it has changed since, an update is owed."""
    where_it_fails: str = msgspec.field(default="", name="extent")
    """The checks, zone and address that were reported as failing. The field is stored under the name ``extent``."""
    woken_for: int | None = None
    """The failure for which a pager last woke somebody, so that it does not wake them twice for the same one.

    0 is the alert's first failure, 1 its first return, and so on. None means that nobody has been woken.
    """
    reminded_at: float = NEVER
    """The time of the latest reminder, on the clock for waiting."""
    page_sent_at: float = NEVER
    """The time of the alert's page on the ordinary clock. Alerts that share one page have the same value."""
    cause_acknowledged_by: str = ""
    """Who has acknowledged the incident's cause, if that is another team's and the destination was told so."""
    entries: tuple[PagerEntry, ...] = ()
    """The keys under which a pager has the alert, the oldest first: its ticket's, and one for each of its pages."""

    @property
    def is_open(self) -> bool:
        """True if the destination has not been told that the alert is over."""
        return self.stage != "resolved"

    @property
    def has_page(self) -> bool:
        """True if the destination was paged for it, whether or not somebody has acknowledged that."""
        return self.stage in ("page", "acknowledged")

    @property
    def awaits_acknowledgement(self) -> bool:
        """True if, as far as the destination knows, somebody still has to acknowledge the alert."""
        return self.stage in ("page", "returned")


class Change(NamedTuple):
    """The news of one service in a message. ``reason`` is the one that a message about it alone would have."""

    service: str
    reason: str


class PagerEvent(NamedTuple):
    """A change to one key in a pager. The key is the incident's id followed by ``suffix``."""

    action: Literal["trigger", "update", "resolve"]
    suffix: str = FIRST_PAGE_SUFFIX


@dataclass(frozen=True, slots=True, kw_only=True)
class Notification:
    """One message to one destination.

    It also says what the destination knows afterwards (``told`` and ``held``). After a restart, delivery can therefore
    continue from the latest notification to each destination.
    """

    incident: Incident
    """The incident at the time ``at``, narrowed to the destination's services."""
    notify: NotificationKind
    n: int
    """Its number among the destination's messages of this kind about the incident, from 1."""
    destination: str
    at: float
    reason: str
    labels: dict[str, str]
    """These stay the same from trigger to resolve, because the receiver of a webhook may know an alert by them."""
    title: str = ""
    """This stays the same too, because mail clients group messages by their subject."""
    only: tuple[str, ...] = ()
    """The recipients still to be reached, if an earlier attempt reached only some of them. Empty means all."""
    address: str = ""
    """The destination's address, by which its messages are found again if the destination is renamed."""
    origin: str | None = None
    """Why the destination gets this message although no routing rule selects it, or None if a rule does.

    ``escalation`` means that a page went unacknowledged, and ``fallback`` that another destination could not be
    reached. ``follow`` marks a later message to a destination that was brought in for one of those two reasons.
    """
    remark: str = ""
    """A sentence that explains the ``origin`` to the recipient."""
    announces: tuple[str, ...] = ()
    """The services whose alerts this message announces, either as a page or as an update sent in place of a page."""
    changes: tuple[Change, ...] = ()
    """What is new to the destination, for each service with news."""
    services: tuple[str, ...] = ()
    """The services that the message's acknowledgement link is limited to.

    It is set if the incident also has services that do not belong to this destination.
    """
    events: tuple[PagerEvent, ...] = ()
    """The changes that this message makes in a pager, in order."""
    told: tuple[Reported, ...] = ()
    """What the destination knows of each alert afterwards."""
    held: tuple[str, ...] = ()
    """The suffixes of the keys that are open in the pager after this message, the oldest first."""
    latest_page: int = 0
    """The number in the key of the incident's latest page in the pager after this message, or 0 before its first."""
    ended: tuple[PagerEntry, ...] = ()
    """The entries with labels that this message ends."""
    failing_again: tuple[str, ...] = ()
    """Its recovered services that have failed again in another incident. They are added for sending."""
    link: str = field(default="", repr=False)
    """The signed part of its acknowledgement link. It is added for sending, and never stored."""

    @property
    def is_end(self) -> bool:
        """True if it announces that the incident is over."""
        if self.notify == "ticket":
            return self.incident.state == "closed"
        return self.notify == "resolve"

    @property
    def key(self) -> str:
        """The identifier for logs and idempotency, which is the same on every delivery attempt."""
        return f"{self.incident.id}/{self.notify}/{self.n}"


@dataclass(frozen=True, slots=True, kw_only=True)
class PendingNotification:
    """A notification in the *outbox*, the queue of those that their destinations have not accepted yet.

    ``number`` identifies it in the outbox, and ``next_at`` is the time of the next attempt to send it.
    """

    number: int
    created_at: float
    attempts: int
    next_at: float
    last_error: str = ""
    notification: Notification


@dataclass(frozen=True, slots=True, kw_only=True)
class DeliveryBacklog:
    """The state of a destination that rejected a page and has not accepted it since.

    ``waits_since`` is when the oldest such page entered the outbox, and ``error`` is its latest error.
    """

    waits_since: float
    error: str


@dataclass(frozen=True, slots=True, kw_only=True)
class DrillDelivery:
    """The result of a test page at one destination: its delivery time (None if undelivered) and the latest error."""

    destination: str
    delivered_at: float | None
    error: str | None = None


def by_incident(notifications: Iterable[Notification]) -> dict[str, list[Notification]]:
    """Group notifications by their incident's id, and keep their order."""
    return group_by(notifications, lambda notification: notification.incident.id)
