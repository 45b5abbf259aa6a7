"""Whose fault it is when a store refuses the canary's key, clock or table (pure).

If it took the same before and takes it again a moment later, at whatever address, the refusal was its own fault: one router of six whose
clock is wrong. If not, the canary's set-up is at fault, and the attempt says nothing about the store. So a refused attempt waits for what
comes next.
"""

from typing import Generic, NamedTuple, TypeVar

from fivenines_core.wire.own_faults import OWN_FAULTS

WAIT_SECONDS = 3.0
LIST_TABLES = "DynamoDB_20120810.ListTables"
KEY, TABLE = "key", "table"

T = TypeVar("T")


class _Waiting(NamedTuple, Generic[T]):
    at: float
    reason: str
    wanted: str
    """What the store would not take: the key (or the clock), the table, or one kind of question."""
    what: T


class Refusals(Generic[T]):
    """Of one host at one table; ``target`` is what was asked, as in ``X-Amz-Target``. All times are monotonic."""

    def __init__(self) -> None:
        self._waiting: list[_Waiting[T]] = []
        self._ours: list[_Waiting[T]] = []
        self._taken: set[str] = set()
        """What the store has taken, and not refused for long since."""

    def refused(self, what: T, at: float, reason: str, target: str) -> bool:
        """An attempt came back at ``at``. False: not for any such reason, so it is the store's failure."""
        # Without a network nothing was refused; a table that is gone after it was there is no mistake in setting up.
        if reason not in OWN_FAULTS or reason == "no_network" or (reason == "table_missing" and TABLE in self._taken):
            return False
        wanted = {"permission_missing": target, "table_missing": TABLE}.get(reason, KEY)
        self._waiting.append(_Waiting(at, reason, wanted, what))
        return True

    def accepted(self, asked_at: float, target: str) -> list[T]:
        """An attempt that began at ``asked_at`` was good: what was refused before by the store's fault."""
        if target in self._taken and not self._waiting:  # almost always
            return []
        taken = {KEY, target} if target == LIST_TABLES else {KEY, TABLE, target}
        settled = [one for one in self._waiting if one.at <= asked_at and one.wanted in taken]
        self._waiting = [one for one in self._waiting if one not in settled]
        self._ours += [one for one in settled if one.wanted not in self._taken]
        theirs = [one.what for one in settled if one.wanted in self._taken]
        self._taken |= taken
        return theirs

    def overdue(self, at: float) -> list[tuple[str, T]]:
        """What was refused by our own fault, with the reason."""
        late = [one for one in self._waiting if one.at <= at - WAIT_SECONDS]
        self._waiting = [one for one in self._waiting if one.at > at - WAIT_SECONDS]
        for one in late:
            # Without key or table nothing is taken; a question that is not allowed says nothing of the others.
            self._taken = self._taken - {one.wanted} if one.wanted not in (KEY, TABLE) else set()
        ours, self._ours = self._ours + late, []
        return [(one.reason, one.what) for one in ours]
