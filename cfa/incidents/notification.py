"""A notification: one message about an incident to one destination, and what became of it there (pure)."""

from dataclasses import dataclass
from typing import Literal

from cfa.incidents.incident import Incident

Kind = Literal["trigger", "update", "resolve", "ticket"]

LOG = "log"
"""The destination that always exists."""

UNANSWERED_SECONDS = 5.0
"""A notification without an answer for so long counts as not taken, but is not sent again: the receiver may have it."""
ABANDON_AFTER_SECONDS = 24 * 3600.0
"""A notification that nobody took for a day is history: it is marked, counted, and never sent late."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Notification:
    """One message to one destination. ``n`` counts the notifications of this kind for this incident, from 1.

    ``labels`` are the incident's identity as it was first told: they stay equal from trigger to resolve, because
    receivers such as Alertmanager recognise an alert by its labels; so does ``title``, for mail programs. ``incident`` is as it was at ``at``. ``only``: those at
    the destination whom it has not reached yet; none: everybody.
    """

    incident: Incident
    notify: Kind
    n: int
    destination: str
    at: float
    reason: str
    labels: dict[str, str]
    title: str = ""
    only: tuple[str, ...] = ()

    @property
    def is_end(self) -> bool:
        """Whether it says that the incident is over."""
        return self.notify == "resolve" or (self.notify == "ticket" and self.incident.state == "closed")

    @property
    def key(self) -> str:
        """The notification's name for logs and idempotency, the same on every delivery attempt."""
        return f"{self.incident.id}/{self.notify}/{self.n}"


@dataclass(frozen=True, slots=True, kw_only=True)
class Pending:
    """A notification that its destination has not taken yet."""

    number: int
    created_at: float
    attempts: int
    next_at: float
    notification: Notification


@dataclass(frozen=True, slots=True, kw_only=True)
class Standing:
    """A destination that has refused a page and has not taken it since.

    ``waits_since``: when the oldest such page came into the outbox; ``error``: what was said of it last.
    """

    waits_since: float
    error: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Told:
    """What became of the test page at one destination: when it took it (None: it has not), and what it said last."""

    destination: str
    delivered_at: float | None
    error: str | None = None
