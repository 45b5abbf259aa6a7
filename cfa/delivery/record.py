"""Keep what one destination was told of one incident (pure)."""

from collections import Counter
from dataclasses import dataclass, field
from typing import Self

from msgspec.structs import replace

from cfa.incidents.notification import Notification, Reported
from fivenines_core.wire.marks import NEVER


@dataclass(slots=True)
class Record:
    """One destination's knowledge of one incident. After a restart, it is rebuilt from the latest notification."""

    told: dict[str, Reported] = field(default_factory=dict)
    """What it knows of each alert, by service."""
    counts: Counter[str] = field(default_factory=Counter)
    """The number of its latest notification of each kind."""
    held: tuple[str, ...] = ()
    """The suffixes of the alerts that it has open, if it is a pager."""
    last: Notification | None = None
    """Its latest notification."""
    sent_at: float = NEVER
    """When that was planned, on the clock for waiting."""

    @classmethod
    def after(cls, last: Notification, counts: Counter[str], now: float) -> Self:
        """Rebuild a record from the latest notification.

        The clock may have been set back since. A time in the future would put off reminders and escalations.
        """
        told = {
            each.service: replace(each, at=min(each.at, now), reminded_at=min(each.reminded_at, now))
            for each in last.told
        }
        return cls(told=told, counts=counts, held=last.held, last=last, sent_at=min(last.at, now))

    @property
    def open(self) -> list[Reported]:
        """The alerts whose end the destination has yet to hear."""
        return [told for told in self.told.values() if told.is_open]

    def open_alert(self, service: str) -> Reported | None:
        """Return what the destination knows of a service's alert, or None unless that is open here."""
        told = self.told.get(service)
        return told if told and told.is_open else None

    def add(self, message: Notification, now: float) -> None:
        """Record a message that has been planned."""
        self.told = {told.service: told for told in message.told}
        self.counts[message.notify] = message.n
        self.held = message.held
        self.last = message
        self.sent_at = now
