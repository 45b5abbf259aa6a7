"""Define the status of an alert, which is all that delivery needs to know to decide what is owed (pure).

An incident about checks has one alert for each of its services. Any other incident is a single alert.

A return does not start a new outage, and calls for a page only if it lasts.

An alert only counts the pages that it calls for. Delivery may still send an update instead, to a destination that
has been paged for the same cause.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from typing import Literal, NamedTuple, Self

from fivenines_core.wire.deployment import Deployment
from fivenines_core.wire.marks import NEVER, ServiceName, Timestamp

Phase = Literal["pending", "firing", "ended"]
"""A ``pending`` alert's service is down, but not yet for as long as its ``page_after``."""

WHOLE_INCIDENT = ""
"""The ``service`` of an alert that is its whole incident."""

FIRST_FAILURE = 0
"""The number of the failure with which an outage began. The first return has the number 1, the next 2, and so on."""

OUTLASTED = "outlasted_cause"
"""The reason of a page for a service that still fails after the one that it needs has recovered."""
WORSE = "worse"
"""The reason of a page or an update for an alert that has got worse (:mod:`cfa.incidents.worsening`)."""
RESTORED = "restored"
"""The reason of a message for an alert that came from a backup, and still fails."""


class OutageId(NamedTuple):
    """Tells an alert's outages apart: the number of the incident's episode, and that of the service's outage in it."""

    episode: int = 0
    in_episode: int = 0


FIRST_OUTAGE = OutageId()


@dataclass(frozen=True, slots=True)
class Cause:
    """A needed service that had paged before an alert began. ``recovered_at`` is None while it fails."""

    service: ServiceName
    recovered_at: Timestamp | None = None


@dataclass(frozen=True, slots=True)
class KnownDownCheck:
    """A check that people know to be down at all of its addresses. ``ended_at`` is None while it is."""

    check: str
    ended_at: Timestamp | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class AlertStatus:
    """One alert.

    Pages and changes are counted, so that delivery can compare the counts with those that a destination was told.
    """

    service: ServiceName = WHOLE_INCIDENT
    phase: Phase = "firing"
    outage: OutageId = FIRST_OUTAGE
    """The outage that the pages, the acknowledgement and the mutes below belong to."""
    pages: int = 0
    """How often it has called for a page."""
    changes: int = 0
    """How often it has had other news."""
    reason: str = ""
    """The reason for its latest page or change."""
    paged_for: int | None = None
    """The failure that called for the latest page: ``FIRST_FAILURE`` or a return's number. None before the first page.

    It keeps the same failure from calling for its page twice.
    """
    returns: int = 0
    """The number of returns so far."""
    changed_at: Timestamp = NEVER
    """When it last paged, or entered its phase."""
    acknowledged_at: Timestamp | None = None
    acknowledged_by: str | None = None
    muted_by: tuple[str, ...] = ()
    """The ids of the silences, windows and other incidents that hold back its messages."""
    unmuted_at: Timestamp | None = None
    """When its mutes ended. ``muted_by`` stays set until a later probe fails, as the service may have recovered."""
    released_at: Timestamp | None = None
    """When its mutes ended, if their end is the reason for its latest page."""
    restored_at: Timestamp | None = None
    """When it was restored from a backup. This is cleared once a later probe has failed."""
    causes: tuple[Cause, ...] = ()
    """The services that this one needs, and whose pages explain its failure."""
    unexplained_since: Timestamp | None = None
    """Since when the needed services that share its page have worked, or failed too narrowly to explain it."""
    has_outlasted_causes: bool = False
    """True once it has gone on failing although the needed services no longer explain that."""
    known_failures: tuple[KnownDownCheck, ...] | None = None
    """The checks whose failure at all addresses is no news. None until the alert has been announced."""
    worse_checks: tuple[str, ...] = ()
    """The checks that have made it worse, and of which people have had only an update."""
    worse_at: Timestamp = NEVER
    """When it last got worse."""
    deployment: Deployment | None = None
    """The deployment that its latest page names."""

    @property
    def has_paged(self) -> bool:
        """True if this outage has called for a page."""
        return self.paged_for is not None

    @property
    def is_announced(self) -> bool:
        """True if it has called for a page, or for the update that announces a return."""
        return self.has_paged or self.returns > 0

    @property
    def is_acknowledged(self) -> bool:
        """True if somebody has acknowledged its latest page."""
        return self.acknowledged_at is not None

    @property
    def is_firing_unmuted(self) -> bool:
        """True if it fires and is not muted, so that destinations should know of it."""
        return self.phase == "firing" and not self.muted_by

    @property
    def is_being_released(self) -> bool:
        """True if its mutes have ended, and it waits for a probe to show that it still fails."""
        return self.phase != "ended" and self.unmuted_at is not None

    def with_page(self, reason: str, at: float, failure: int | None = None) -> Self:
        """Return a copy that calls for one more page.

        ``failure`` is the number of the failure that pages. It defaults to the one that paged last, or else the first.
        The acknowledgement ends, because it covered only what was known at the time.
        """
        if failure is None:
            failure = self.paged_for or FIRST_FAILURE
        return replace(
            self,
            pages=self.pages + 1,
            paged_for=failure,
            reason=reason,
            changed_at=at,
            acknowledged_at=None,
            acknowledged_by=None,
            released_at=None,
            worse_checks=(),
        )

    def with_change(self, reason: str) -> Self:
        """Return a copy that calls for an update."""
        return replace(self, changes=self.changes + 1, reason=reason)


def last_acknowledged(alerts: Iterable[AlertStatus]) -> AlertStatus | None:
    """Return the one of these alerts that was acknowledged last, or None if none of them was."""
    acknowledged = [alert for alert in alerts if alert.is_acknowledged]
    return max(acknowledged, key=lambda alert: alert.acknowledged_at or NEVER, default=None)
