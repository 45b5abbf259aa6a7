"""Decide whether the maintenance window of one service also mutes the services that need it (pure).

Suppose that the shop ``needs`` the database. When the shop fails during the database's maintenance window, the window
*covers* (mutes) the shop's alert, provided that the database's failure explains it.

This module is only about maintenance windows. For a follower whose needed service has failed and paged, see
:mod:`cfa.incidents.needs`.
"""

from collections.abc import Callable, Sequence
from typing import NamedTuple

from cfa.incidents.alert_status import AlertStatus
from cfa.incidents.silence import Mute
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.incident import Span
from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.scope import Scope

MAX_LAG_SECONDS = 180.0
"""A follower's page waits at most this long for a result of the service that it needs."""


class NeededService(NamedTuple):
    """The latest results of a needed service."""

    failures: Sequence[Span] = ()
    """The start and end of each of its latest failures. A failure that still lasts has an end in the future."""
    healthy_at: float = NEVER
    """All of its checks have succeeded at this time or later."""
    lag_seconds: float = 0.0
    """The time that a failure may take to show in its results."""


class Follower(NamedTuple):
    """The alert of a service that needs another, with the start of its latest failure."""

    alert: AlertStatus
    failing_since: float
    outlasts: Callable[[float], bool]
    """Given the time at which the needed service recovered, return whether the follower has failed for too long since.

    The limit is the follower's ``page_after``, the time for which a service must be down before it pages.
    """

    def is_covered(self, window: Mute, needed: NeededService, at: float) -> bool:
        """Return whether the needed service's active ``window`` mutes the follower at the time ``at``.

        It does if a failure of the needed service explains the follower's failure, or if the needed service's next
        result may still show such a failure.

        Suppose that the shop fails at 02:00 in the database's window, and that the database's ``lag_seconds`` is 60.
        The shop is muted until 02:01, unless the database is seen to be healthy first. If the database begins to fail
        by 02:01, the shop stays muted until the database has recovered, and then for its own ``page_after``.
        """
        lag = min(needed.lag_seconds, MAX_LAG_SECONDS)
        is_muted_already = window.id in self.alert.muted_by

        if self.alert.has_paged and not is_muted_already:
            # The follower has already paged, and maintenance that breaks the needed service later must not mute that
            # page. So the needed service must still be failing, and must have failed first. A failure that showed up to
            # ``lag`` after the follower's counts too, unless it began after the start of the window.
            latest_start_with_lag = min(self.failing_since + lag, window.starts_at)
            latest_start = max(self.failing_since, latest_start_with_lag)
            return any(start <= latest_start and at < end for start, end in needed.failures)

        # A failure of the needed service that began more than ``lag`` after the follower's is not the cause. Once the
        # window mutes the follower, however, every failure of the needed service keeps it muted.
        ends = [end for start, end in needed.failures if is_muted_already or start - lag <= self.failing_since]
        needed_failed_until = max(ends, default=NEVER)
        if at < needed_failed_until:
            return True
        # If the needed service has recovered during the window, the follower gets its page_after to reconnect.
        has_recovered_in_window = needed_failed_until > window.starts_at
        if has_recovered_in_window and not self.outlasts(needed_failed_until):
            return True

        # The needed service may be probed less often, so that its failure is yet to be seen.
        began_in_window = window.starts_at <= self.failing_since
        was_seen_healthy_since = needed.healthy_at > self.failing_since
        failure_may_still_show = at < self.failing_since + lag
        return began_in_window and not was_seen_healthy_since and failure_may_still_show


def needs_under(window: Mute, service: str, inventory: Inventory, region: str) -> list[str]:
    """Return the services that ``service`` needs, and that this maintenance window covers as a whole.

    A window that is limited to one check or zone of a needed service does not count.
    """
    if window.kind != "maintenance":
        return []
    # A window covers a service as a whole if it would mute a page about failing reads that names no check or zone.
    return sorted(
        needed
        for needed in inventory.dependencies_of(service)
        if window.applies_to(severity="page", operations=("read",), full_scope=Scope(region=region, service=needed))
    )
