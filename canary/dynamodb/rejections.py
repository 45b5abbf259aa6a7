"""Decide who is at fault when DynamoDB rejects the canary's access key, clock or table name (pure).

An error such as "signature expired" can mean that the canary is misconfigured, or that one server of several has a
wrong clock. So the rejected attempt is held back for a few seconds. If the service accepted such requests before, and
accepts one again within that time at any address, the rejection counts as a failure of the service. Otherwise the
canary is misconfigured, and the attempt counts as neither good nor bad.
"""

from typing import NamedTuple

from fivenines_core.wire.own_faults import HOST_FAULTS, OWN_FAULTS

WAIT_SECONDS = 3.0
LIST_TABLES = "DynamoDB_20120810.ListTables"
KEY, TABLE = "key", "table"
"""The things that a store can reject or accept are these two, and each operation, which is named by its ``target``."""


class _HeldAttempt[T](NamedTuple):
    at: float
    reason: str
    rejected: str
    """The thing rejected: the key (or the clock), the table, or one operation."""
    attempt: T


class RejectionTracker[T]:
    """Holds one host's rejected attempts on one table until their cause is known.

    An attempt enters through :meth:`hold`. It leaves through :meth:`accepted` as the store's fault, or through
    :meth:`overdue` as the canary's own. ``target`` is the operation, as in ``X-Amz-Target``. All times are monotonic.
    """

    def __init__(self) -> None:
        self._waiting: list[_HeldAttempt[T]] = []
        self._own_faults: list[_HeldAttempt[T]] = []
        """The attempts that are already known to be the canary's fault, until :meth:`overdue` returns them."""
        self._known_to_work: set[str] = set()
        """The key, table and operations that the store has accepted and has not persistently rejected since."""

    def hold(self, attempt: T, at: float, reason: str, target: str) -> bool:
        """Hold an attempt that failed at ``at``. Return False, without holding it, if it should be recorded at once."""
        # ``OWN_FAULTS`` are the reasons that the canary may have caused. Among them, ``HOST_FAULTS`` are problems of
        # its machine, such as having no network, in which the store has rejected nothing.
        if reason not in OWN_FAULTS or reason in HOST_FAULTS:
            return False
        if reason == "table_missing" and TABLE in self._known_to_work:  # a table that has vanished is no setup mistake
            return False
        rejected = {"permission_missing": target, "table_missing": TABLE}.get(reason, KEY)
        self._waiting.append(_HeldAttempt(at, reason, rejected, attempt))
        return True

    def accepted(self, started_at: float, target: str) -> list[T]:
        """Record a success that began at ``started_at``, and return the held attempts that were the store's fault."""
        if target in self._known_to_work and not self._waiting:  # almost always
            return []
        # A success shows that the key, the table and its operation work, except that ListTables names no table.
        now_accepted = {KEY, target} if target == LIST_TABLES else {KEY, TABLE, target}
        settled = [held for held in self._waiting if held.at <= started_at and held.rejected in now_accepted]
        self._waiting = [held for held in self._waiting if held not in settled]
        # If the rejected thing had worked before too, the store was at fault. If not, the setup was only now corrected.
        self._own_faults += [held for held in settled if held.rejected not in self._known_to_work]
        store_faults = [held.attempt for held in settled if held.rejected in self._known_to_work]
        self._known_to_work |= now_accepted
        return store_faults

    def overdue(self, at: float) -> list[tuple[str, T]]:
        """Return the held attempts that were the canary's own fault, each with its reason."""
        late = [held for held in self._waiting if held.at <= at - WAIT_SECONDS]
        self._waiting = [held for held in self._waiting if held.at > at - WAIT_SECONDS]
        for held in late:
            # If the key or the table is rejected, forget everything that was accepted. If one operation is forbidden,
            # forget only that operation.
            if held.rejected in (KEY, TABLE):
                self._known_to_work.clear()
            else:
                self._known_to_work.discard(held.rejected)
        own_faults, self._own_faults = self._own_faults + late, []
        return [(held.reason, held.attempt) for held in own_faults]
