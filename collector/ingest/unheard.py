"""For whom SDK events were lost while nobody listened (pure).

Datagrams have no numbers: how many there were, nobody can say. But a customer who was sending when the collector fell silent, and
is sending again when it listens, was surely not silent in between. That time is told as unobserved: one for each five-minute
interval that it touches, whatever their number was.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field

from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of
from fivenines_core.wire.observation import Connection, OperationClass
from fivenines_core.wire.series import Unobserved

CSM = "csm"
"""What the receiver of SDK events is called, as a sender and as an endpoint."""
REASON = "csm_away"
ACTIVE_SECONDS = 300.0
"""Who was heard so shortly before and so soon after was sending all the time."""


@dataclass(frozen=True, slots=True)
class Heard:
    """What an earlier life has left: when it was surely listening last, and when it last heard each customer (UTC epoch seconds)."""

    until: float = 0.0
    customers: Mapping[str, float] = field(default_factory=dict)


class UnheardTime:
    """From ``before.until`` until ``at`` nobody listened; not told further back than ``late_seconds``: the ledger takes no more."""

    def __init__(self, before: Heard, at: float, *, late_seconds: float) -> None:
        self._until = at
        self._since = max(before.until, at - late_seconds + INTERVAL_SECONDS)
        near = before.until - ACTIVE_SECONDS
        self._waiting = (
            {name for name, heard in before.customers.items() if heard >= near} if before.until < at else set()
        )

    def told_by(self, customer: str, at: float) -> tuple[Unobserved, ...]:
        """A customer is heard ``at``: what is to be told with its counts, once. Give it back if it cannot be kept."""
        if customer not in self._waiting:
            return ()
        self._waiting.discard(customer)
        if at - self._until > ACTIVE_SECONDS:
            return ()
        starts = range(interval_of(self._since), int(self._until) + 1, INTERVAL_SECONDS)
        return tuple(_unobserved(max(start, int(self._since))) for start in starts)

    def give_back(self, customer: str) -> None:
        """It was not kept: the next counts of the customer are to tell it."""
        self._waiting.add(customer)


def _unobserved(at: int) -> Unobserved:
    return Unobserved(
        endpoint=CSM, connection=Connection.POOLED, operation=OperationClass.CHECK, at=at, count=1, reason=REASON
    )
