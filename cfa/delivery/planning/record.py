"""Keep what one destination was told of one incident (pure)."""

from collections import Counter
from dataclasses import dataclass, field
from typing import Self

from msgspec.structs import replace

from cfa.incidents.notification import Notification, PagerEntry, Reported
from fivenines_core.wire.marks import NEVER


@dataclass(slots=True)
class Record:
    """One destination's knowledge of one incident. After a restart, it is rebuilt from the latest notification."""

    told: dict[str, Reported] = field(default_factory=dict)
    """What the destination knows of each alert, by service."""
    counts: Counter[str] = field(default_factory=Counter)
    """The sequence number of the destination's latest notification of each kind, such as ``update``."""
    held: tuple[str, ...] = ()
    """The keys that a pager, such as PagerDuty, has open, each as the suffix that follows the incident's id."""
    latest_page: int = 0
    """The number in the key of the incident's latest page in the pager, or 0 before its first."""
    last: Notification | None = None
    """The latest notification to the destination."""
    sent_at: float = NEVER
    """When ``last`` was planned, on the planner's clock, which does not jump when the system clock is set."""

    @classmethod
    def after(cls, last: Notification, counts: Counter[str], now: float) -> Self:
        """Rebuild a record from the latest notification.

        Stored times are capped at ``now``. The clock may have been set back since they were stored, and a time in the
        future would put off reminders and escalations.
        """
        told = {
            each.service: replace(each, at=min(each.at, now), reminded_at=min(each.reminded_at, now))
            for each in last.told
        }
        return cls(
            told=told, counts=counts, held=last.held, latest_page=last.latest_page, last=last, sent_at=min(last.at, now)
        )

    @property
    def open(self) -> list[Reported]:
        """The alerts whose end the destination has yet to hear."""
        return [told for told in self.told.values() if told.is_open]

    @property
    def open_entries(self) -> list[PagerEntry]:
        """The entries that a pager has for the alerts in ``open``."""
        return [entry for told in self.open for entry in told.entries]

    @property
    def next_page(self) -> int:
        """The number for the key of a further page in a pager, which no earlier page has had."""
        if self.latest_page == 0:
            return 1
        # A restored backup lacks the pages that were sent after it. Its ``counts`` are then set far ahead.
        return max(self.latest_page, self.counts["trigger"]) + 1

    def open_alert(self, service: str) -> Reported | None:
        """Return what the destination knows of a service's alert, or None unless that alert is in ``open``."""
        told = self.told.get(service)
        return told if told and told.is_open else None

    def add(self, message: Notification, now: float) -> None:
        """Record a message that has been planned."""
        self.told = {told.service: told for told in message.told}
        self.counts[message.notify] = message.n
        self.held = message.held
        self.latest_page = message.latest_page
        self.last = message
        self.sent_at = now
