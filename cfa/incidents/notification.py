"""Define a notification (one message about an incident to one destination) and its delivery states (pure)."""

from dataclasses import dataclass
from typing import Literal

from cfa.incidents.incident import Incident

NotificationKind = Literal["trigger", "update", "resolve", "ticket"]

LOG = "log"
"""The name of the log destination, which always exists."""

REMINDER = "reminder"
"""The reason of an update that repeats an unacknowledged page."""
ALREADY_NAMED = "already_named"
"""The reason of an update that is only for destinations that the incident's routes have just begun to include."""

UNANSWERED_SECONDS = 5.0
"""The time after which an unanswered notification counts as undelivered. It is not resent: it may have arrived."""
ABANDON_AFTER_SECONDS = 24 * 3600.0
"""The age at which an undelivered notification is abandoned: it is marked and counted, and never sent late."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Notification:
    """One message to one destination. ``n`` numbers the incident's notifications of this kind, from 1.

    ``labels`` identify the incident as it was first reported. They stay the same from trigger to resolve, because
    receivers such as Alertmanager recognise an alert by its labels; ``title`` stays the same for mail clients.
    ``incident`` is its state at time ``at``. ``only`` lists the recipients not reached yet, and is empty for all.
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

    @property
    def is_end(self) -> bool:
        """True if it announces that the incident is over."""
        return self.notify == "resolve" or (self.notify == "ticket" and self.incident.state == "closed")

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
