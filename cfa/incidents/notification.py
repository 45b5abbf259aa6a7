"""Define a notification (one message about an incident to one destination) and its delivery states (pure)."""

from dataclasses import dataclass, field
from typing import Literal, NamedTuple

import msgspec

from cfa.incidents.incident import Incident
from fivenines_core.wire.marks import NEVER

NotificationKind = Literal["trigger", "update", "resolve", "ticket"]
"""A ``trigger`` is a page. A ``ticket`` is any message about a ticket, including the one that closes it."""

Stage = Literal["ticket", "named", "returned", "page", "acknowledged", "resolved"]
"""What a destination knows of an alert.

* ``ticket``: it got a ticket.
* ``named``: an update said that the service fails with one that it needs. It has no page of its own.
* ``returned``: an update said that the service fails again, under the flapping rule. It has no page yet.
* ``page``: it got the alert's own page, or one that the alert shares with others.
* ``acknowledged``: it was told that somebody has taken the alert.
* ``resolved``: it was told the end.
"""

LOG = "log"
"""The name of the log destination, which always exists."""

REMINDER = "reminder"
"""The reason of an update that repeats an unacknowledged page."""
JOINED = "joined"
"""The reason of an update that adds a service to a page that the destination has."""
FOLLOWS = "follows"
"""The reason of an update for a service that fails with one that it needs."""

PAGE_SUFFIX = ""
"""The end of a page's key in a pager, after the incident's id."""
TICKET_SUFFIX = ".ticket"
"""The end of a ticket's key. A ticket may become a page, and that would wake nobody under a key that is open."""

UNANSWERED_SECONDS = 5.0
"""The time after which an unanswered notification counts as undelivered. It is not resent: it may have arrived."""
ABANDON_AFTER_SECONDS = 24 * 3600.0
"""The age at which an undelivered notification is abandoned, unless it is the page of an open incident."""


class Reported(msgspec.Struct, frozen=True):
    """One alert as it was last reported to a destination."""

    service: str
    stage: Stage
    at: float
    """When its page or ticket was planned, on the clock for waiting. Escalations and reminders count from then."""
    pages: int = 0
    """The alert's count of pages as last reported. If the alert's is higher, another page is owed."""
    changes: int = 0
    """The alert's count of changes as last reported. If the alert's is higher, an update is owed."""
    failing_at: str = msgspec.field(default="", name="extent")
    """The checks, zone and address that were reported as failing."""
    woken_for: int | None = None
    """The alert's count of returns when a message about it last opened an alert in a pager."""
    reminded_at: float = NEVER
    """The time of the latest reminder, on the clock for waiting."""
    page_sent_at: float = NEVER
    """The time of day of its page, which it may share with other alerts."""

    @property
    def is_open(self) -> bool:
        """True if the destination has yet to hear of its end."""
        return self.stage != "resolved"

    @property
    def has_page(self) -> bool:
        """True if the destination was paged for it, whether or not somebody has acknowledged that."""
        return self.stage in ("page", "acknowledged")

    @property
    def awaits_acknowledgement(self) -> bool:
        """True if, for all that the destination knows, somebody still has to take it."""
        return self.stage in ("page", "returned")


class PagerEvent(NamedTuple):
    """A change to one alert in a pager, whose key is the incident's id and the ``suffix``."""

    action: Literal["trigger", "update", "resolve"]
    suffix: str = PAGE_SUFFIX


@dataclass(frozen=True, slots=True, kw_only=True)
class Notification:
    """One message to one destination.

    It also says what the destination knows afterwards (``told`` and ``held``). The latest notification to each
    destination is therefore all that a restart needs to go on.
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
    """These stay the same from trigger to resolve, because receivers such as Alertmanager know an alert by them."""
    title: str = ""
    """This stays the same too, because mail clients group messages by their subject."""
    only: tuple[str, ...] = ()
    """After a partial delivery, the recipients that it has yet to reach. Empty means all."""
    address: str = ""
    """The destination's address, by which its messages are found again if it gets another name."""
    origin: str | None = None
    """Why a destination outside the routes gets it: ``escalation``, ``fallback``, or to ``follow`` one of those."""
    remark: str = ""
    """The origin, as a sentence for the reader."""
    announces: tuple[str, ...] = ()
    """The alerts whose page it is, or for whose page it stands."""
    services: tuple[str, ...] = ()
    """The destination's own services, if the incident has others that its link must not acknowledge."""
    events: tuple[PagerEvent, ...] = ()
    """What it does in a pager, in order."""
    told: tuple[Reported, ...] = ()
    """What the destination knows of each alert afterwards."""
    held: tuple[str, ...] = ()
    """The suffixes of the alerts that a pager has open afterwards."""
    is_from_older_release: bool = False
    """True if ``events``, ``told`` and ``held`` were inferred when it was loaded, because it was stored without them."""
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
    """A notification that its destination has not accepted yet."""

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
