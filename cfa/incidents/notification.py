"""Define a notification (one message about an incident to one destination) and its delivery states (pure)."""

from dataclasses import dataclass, field
from typing import Literal, NamedTuple

from cfa.incidents.incident import Incident

NotificationKind = Literal["trigger", "update", "resolve", "ticket"]
Stage = Literal["ticket", "named", "returned", "page", "acknowledged", "resolved"]

LOG = "log"
"""The name of the log destination, which always exists."""

REMINDER = "reminder"
"""The reason of an update that repeats an unacknowledged page."""
JOINED, FOLLOWS = "joined", "follows"
"""The reasons of an update that stands for a page: a service fails with the others, or with one that it needs."""
TICKET_SUFFIX = ".ticket"
"""The end of a ticket's key in a pager. A page under the key of an open alert would wake nobody."""

UNANSWERED_SECONDS = 5.0
"""The time after which an unanswered notification counts as undelivered. It is not resent: it may have arrived."""
ABANDON_AFTER_SECONDS = 24 * 3600.0
"""The age at which an undelivered notification is abandoned, unless it is the page of an open incident."""


@dataclass(frozen=True, slots=True)
class Reported:
    """One alert as it was last reported to a destination. ``at`` is its page's time on the clock for waiting.

    An alert is ``named`` or ``returned`` if an update stood for its page. ``pages``, ``changes`` and ``extent`` are the
    alert's as last reported. ``woken_for`` is its count of returns when it last opened an alert in a pager.
    ``page_sent_at`` is the time of day of the page that stands for it, which may be another alert's.
    """

    service: str
    stage: Stage
    at: float
    pages: int = 0
    changes: int = 0
    extent: str = ""
    woken_for: int | None = None
    reminded_at: float = 0.0
    page_sent_at: float = 0.0


class PagerEvent(NamedTuple):
    """A change to one alert in a pager, whose key is the incident's id and the ``suffix``."""

    action: Literal["trigger", "update", "resolve"]
    suffix: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class Notification:
    """One message to one destination. ``n`` numbers the destination's messages of this kind about the incident.

    ``incident`` is its state at time ``at``, narrowed to the destination's services. ``labels`` stay the same from
    trigger to resolve, because receivers such as Alertmanager recognise an alert by them; ``title`` stays the same for
    mail clients. ``only`` lists the recipients not reached yet, and is empty for all. ``origin`` says why a destination
    outside the routes gets it, and ``remark`` says so in words. ``announces`` names the alerts whose page it is.
    ``services`` are the destination's own, if the incident has others that its link must not acknowledge.

    ``told`` is what the destination knows afterwards, and ``held`` are the suffixes of the alerts that a pager then has
    open. So the latest notification to each destination is the whole record, which ``address`` finds again
    if the destination gets another name. Release 7a433890 stored none of them.
    """

    incident: Incident
    notify: NotificationKind
    n: int
    destination: str
    at: float
    reason: str
    labels: dict[str, str]
    title: str = ""
    only: tuple[str, ...] = ()
    address: str = ""
    origin: str | None = None
    remark: str = ""
    announces: tuple[str, ...] = ()
    services: tuple[str, ...] = ()
    events: tuple[PagerEvent, ...] | None = None
    told: tuple[Reported, ...] = ()
    held: tuple[str, ...] = ()
    link: str = field(default="", repr=False)
    """The signed part of its acknowledgement link. It is added for sending, and never stored."""

    @property
    def is_end(self) -> bool:
        """True if it announces that the incident is over."""
        return self.notify == "resolve" or (self.notify == "ticket" and self.incident.state == "closed")

    @property
    def pager_events(self) -> tuple[PagerEvent, ...]:
        """Its events in a pager, in order. For one that an earlier release stored, that follows from its kind."""
        if self.events is not None:
            return self.events
        if self.is_end:
            return PagerEvent("resolve"), PagerEvent("resolve", TICKET_SUFFIX)
        if self.notify == "update":
            return () if self.reason == REMINDER or self.incident.paged_at is None else (PagerEvent("update"),)
        return (PagerEvent("trigger", TICKET_SUFFIX if self.notify == "ticket" else ""),)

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
