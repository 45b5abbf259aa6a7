"""Decide whether a maintenance window covers a *follower*: a service that needs one under maintenance (pure)."""

from collections.abc import Callable, Sequence
from typing import NamedTuple

from cfa.incidents.alert_status import AlertStatus
from cfa.incidents.silence import Mute
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.incident import Span

MAX_LAG_SECONDS = 180.0
"""A follower's page waits at most this long for a result of the service that it needs."""


class NeededService(NamedTuple):
    """The latest results of a needed service.

    ``failures`` are its latest; one that lasts ends in the future. All its checks have succeeded at or after
    ``healthy_at``. A failure may take ``lag_seconds`` to show.
    """

    failures: Sequence[Span] = ()
    healthy_at: float = 0.0
    lag_seconds: float = 0.0


class Follower(NamedTuple):
    """An alert that has failed ``since`` then. ``outlasts`` says whether it has outlasted a recovery at some time."""

    alert: AlertStatus
    since: float
    outlasts: Callable[[float], bool]

    def is_covered(self, window: Mute, needed: NeededService, at: float) -> bool:
        """Return whether a service under an active window explains this failure, or its next result still may."""
        is_held, lag = window.id in self.alert.muted_by, min(needed.lag_seconds, MAX_LAG_SECONDS)
        if self.alert.has_paged and not is_held:  # a failure that the work causes later does not take a page back
            latest = max(self.since, min(window.starts_at, self.since + lag))
            return any(start <= latest and end > at for start, end in needed.failures)
        ends = (end for start, end in needed.failures if is_held or start - lag <= self.since)
        end = max(ends, default=0.0)
        if end > at or (end > window.starts_at and not self.outlasts(end)):
            return True
        return max(needed.healthy_at, window.starts_at) <= self.since and at < self.since + lag


def needs_under(window: Mute, service: str, inventory: Inventory, region: str) -> list[str]:
    """Return the services that ``service`` needs, and that are wholly under this maintenance window."""
    needed = inventory.needed_by(service) if window.kind == "maintenance" else ()
    return sorted(name for name in needed if window.applies_to("page", ("read",), {"region": region, "service": name}))
