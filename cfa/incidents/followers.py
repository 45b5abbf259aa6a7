"""Decide whether a maintenance window covers a *follower*: a service that needs one under maintenance (pure)."""

from collections.abc import Callable, Sequence
from typing import NamedTuple

from cfa.incidents.alert_status import AlertStatus
from cfa.incidents.silence import Mute
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.incident import Span
from fivenines_core.wire.marks import NEVER

MAX_LAG_SECONDS = 180.0
"""A follower's page waits at most this long for a result of the service that it needs."""


class NeededService(NamedTuple):
    """The latest results of a needed service."""

    failures: Sequence[Span] = ()
    """Its latest failures. One that still lasts has an end in the future."""
    healthy_at: float = NEVER
    """All of its checks have succeeded at this time or later."""
    lag_seconds: float = 0.0
    """The time that a failure may take to show in its results."""


class Follower(NamedTuple):
    """An alert of a service that needs another."""

    alert: AlertStatus
    failing_since: float
    outlasts: Callable[[float], bool]
    """Return whether it has gone on failing for its ``page_after`` since the needed service recovered at this time."""

    def is_covered(self, window: Mute, needed: NeededService, at: float) -> bool:
        """Return whether a service under an active window explains this failure, or its next result still may."""
        lag = min(needed.lag_seconds, MAX_LAG_SECONDS)
        is_muted_already = window.id in self.alert.muted_by

        if self.alert.has_paged and not is_muted_already:
            # It has paged for an outage of its own. A failure that the work causes later does not take that page back.
            latest_start = max(self.failing_since, min(window.starts_at, self.failing_since + lag))
            return any(start <= latest_start and at < end for start, end in needed.failures)

        # A failure of the needed service that began much later is not the cause.
        ends = [end for start, end in needed.failures if is_muted_already or start - lag <= self.failing_since]
        needed_failed_until = max(ends, default=NEVER)
        if at < needed_failed_until:
            return True
        # The needed service is back, and the follower gets its page_after to reconnect.
        if needed_failed_until > window.starts_at and not self.outlasts(needed_failed_until):
            return True

        # The needed service may be probed less often, so that its failure is yet to be seen.
        began_in_window = window.starts_at <= self.failing_since
        was_seen_healthy_since = needed.healthy_at > self.failing_since
        return began_in_window and not was_seen_healthy_since and at < self.failing_since + lag


def needs_under(window: Mute, service: str, inventory: Inventory, region: str) -> list[str]:
    """Return the services that ``service`` needs, and that are wholly under this maintenance window."""
    if window.kind != "maintenance":
        return []
    return sorted(
        needed
        for needed in inventory.dependencies_of(service)
        if window.applies_to("page", ("read",), {"region": region, "service": needed})
    )
