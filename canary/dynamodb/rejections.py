"""Decide who is at fault when DynamoDB rejects the canary's access key, clock or table name (pure).

An error such as "signature expired" can mean that the canary is misconfigured, or that one server of several has a
wrong clock. So the rejected attempt is held back for a few seconds. If the service accepted such requests before, and
accepts one again within that time at any address, the rejection counts as a failure of the service. Otherwise the
canary is misconfigured, and the attempt counts as neither good nor bad.
"""

from typing import Generic, NamedTuple, TypeVar

from fivenines_core.wire.own_faults import HOST_FAULTS, OWN_FAULTS

WAIT_SECONDS = 3.0
LIST_TABLES = "DynamoDB_20120810.ListTables"
KEY, TABLE = "key", "table"

T = TypeVar("T")


class _HeldAttempt(NamedTuple, Generic[T]):
    at: float
    reason: str
    rejected: str
    """The thing rejected: the key (or the clock), the table, or one operation."""
    attempt: T


class RejectionTracker(Generic[T]):
    """Holds one host's rejected attempts on one table until their cause is known.

    ``target`` is the operation, as in ``X-Amz-Target``. All times are monotonic.
    """

    def __init__(self) -> None:
        self._waiting: list[_HeldAttempt[T]] = []
        self._own_faults: list[_HeldAttempt[T]] = []
        self._accepted: set[str] = set()
        """The key, table and operations that the store has accepted and has not persistently rejected since."""

    def hold(self, attempt: T, at: float, reason: str, target: str) -> bool:
        """Hold an attempt that failed at ``at``. Return False, without holding it, if it should be recorded at once."""
        # Without a connection nothing was rejected. A table that existed and then vanished is not a setup mistake.
        if reason not in OWN_FAULTS or reason in HOST_FAULTS or (reason == "table_missing" and TABLE in self._accepted):
            return False
        rejected = {"permission_missing": target, "table_missing": TABLE}.get(reason, KEY)
        self._waiting.append(_HeldAttempt(at, reason, rejected, attempt))
        return True

    def accepted(self, started_at: float, target: str) -> list[T]:
        """Record a success that began at ``started_at``, and return the held attempts that were the store's fault."""
        if target in self._accepted and not self._waiting:  # almost always
            return []
        now_accepted = {KEY, target} if target == LIST_TABLES else {KEY, TABLE, target}
        settled = [held for held in self._waiting if held.at <= started_at and held.rejected in now_accepted]
        self._waiting = [held for held in self._waiting if held not in settled]
        self._own_faults += [held for held in settled if held.rejected not in self._accepted]
        store_faults = [held.attempt for held in settled if held.rejected in self._accepted]
        self._accepted |= now_accepted
        return store_faults

    def overdue(self, at: float) -> list[tuple[str, T]]:
        """Return the held attempts that were the canary's own fault, each with its reason."""
        late = [held for held in self._waiting if held.at <= at - WAIT_SECONDS]
        self._waiting = [held for held in self._waiting if held.at > at - WAIT_SECONDS]
        for held in late:
            # If the key or the table is rejected, forget everything that was accepted. If one operation is forbidden,
            # forget only that operation.
            self._accepted = self._accepted - {held.rejected} if held.rejected not in (KEY, TABLE) else set()
        own_faults, self._own_faults = self._own_faults + late, []
        return [(held.reason, held.attempt) for held in own_faults]
