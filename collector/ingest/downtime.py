"""Record the gap in clients' data that results from the collector being down (pure).

Clients' SDKs send monitoring events as UDP datagrams without sequence numbers, so the number lost is unknown. But if a
customer was sending just before the collector stopped and just after it restarted, it is assumed to have been sending
in between. Each five-minute interval of the downtime then gets one unobserved count.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field

from fivenines_core.wire.categories import Connection, OperationClass
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of
from fivenines_core.wire.series import Unobserved

CSM = "csm"
"""The name of the receiver of SDK events (client-side monitoring), used as both sender and ``check``."""
REASON = "csm_away"
ACTIVE_SECONDS = 300.0
"""A customer active within this time before and after the downtime is assumed to have been sending throughout."""


@dataclass(frozen=True, slots=True)
class LastActivity:
    """The last activity of the previous process run, in UTC epoch seconds.

    ``until`` is the last time that the collector was certainly listening; ``customers`` has each customer's last event.
    """

    until: float = 0.0
    customers: Mapping[str, float] = field(default_factory=dict)


class DowntimeReporter:
    """Reports the downtime from ``before.until`` to ``at``, once for each affected customer.

    It reaches back at most ``late_seconds``, because the ledger accepts nothing older.
    """

    def __init__(self, before: LastActivity, at: float, *, late_seconds: float) -> None:
        self._until = at
        self._since = max(before.until, at - late_seconds + INTERVAL_SECONDS)
        active_since = before.until - ACTIVE_SECONDS
        self._unreported_customers = (
            {name for name, last_event in before.customers.items() if last_event >= active_since}
            if before.until < at
            else set()
        )

    def pop_unobserved(self, customer: str, at: float) -> tuple[Unobserved, ...]:
        """Return the unobserved counts to store with a customer's first events after the restart, received at ``at``.

        They are returned only once; call :meth:`requeue` if they cannot be stored.
        """
        if customer not in self._unreported_customers:
            return ()
        self._unreported_customers.discard(customer)
        if at - self._until > ACTIVE_SECONDS:
            return ()
        starts = range(interval_of(self._since), int(self._until) + 1, INTERVAL_SECONDS)
        return tuple(_make_unobserved(max(start, int(self._since))) for start in starts)

    def requeue(self, customer: str) -> None:
        """Report the downtime again with the customer's next counts, because storing it failed."""
        self._unreported_customers.add(customer)


def _make_unobserved(at: int) -> Unobserved:
    return Unobserved(
        check=CSM, connection=Connection.POOLED, operation=OperationClass.CHECK, at=at, count=1, reason=REASON
    )
