"""What to ask again after a failure, beside the plan and within a budget (pure).

- :class:`Quarantine`: places that failed are asked again until they are well. These probes count like those of the plan.
- :class:`Confirmer`: another zone has seen a failure, so this host asks the same cell once, at once.
- :class:`CloseWatch`: cells that failed, here or in another zone, are asked often for a minute or so.

The attempts of the last two are evidence, and no sample of what customers get: they are counted at a level of their own
(:attr:`~fivenines_core.wire.observation.Level.CONFIRM`). The reasons: ``docs/internals/decisions/0025-confirm-burst.md``.
"""

from collections import deque
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import TypeVar

import msgspec

from canary.schedule.plan import Cell, Key
from fivenines_core.wire.confirmation import Ask

QUARANTINE_GAP_SECONDS = 0.5
CALM_SECONDS = 10.0
CALM_ANSWERS = 3
MAX_PLACES = 256

MINUTE_SECONDS = 60.0
TWICE_SECONDS = 5.0
"""The same cell again so soon: another collector reports the same fault."""

WATCH_SECONDS = 75.0
"""After the last failure: longer than the minute within which its end is to be reported."""
WATCH_GAP_SECONDS = 0.2
"""Between two looks at one cell."""
MAX_WATCHED = 256

T = TypeVar("T")


class Budget:
    """A token bucket; it begins full."""

    def __init__(self, per_second: float, most: float) -> None:
        self._rate = per_second
        self._most = self._tokens = most
        self._filled_at: float | None = None

    def spend(self, wanted: Sequence[T], at: float) -> Sequence[T]:
        """As many of the first as can be afforded at monotonic ``at``."""
        if self._filled_at is not None:
            self._tokens = min(self._most, self._tokens + (at - self._filled_at) * self._rate)
        self._filled_at = at
        chosen = wanted[: int(self._tokens)]
        self._tokens -= len(chosen)
        return chosen


class Place(msgspec.Struct, frozen=True, gc=False):
    """What is asked again in quarantine: a cell and a partition key."""

    cell: Cell
    key: Key


@dataclass(slots=True)
class _Stay:
    asked_at: float
    failed_at: float
    good: int = 0
    under_way: bool = False


class Quarantine:
    """One host's places that have failed, after the quarantine pool of CockroachDB's kvprober; ``per_second`` 0 keeps it empty.

    A place comes in with a failure, is asked again ``QUARANTINE_GAP_SECONDS`` after its last answer, and leaves when it has been
    well for ``CALM_SECONDS`` and at least ``CALM_ANSWERS`` answers. The one that waited longest comes first: a large outage is
    asked evenly, and no more often than a small one.
    """

    def __init__(self, per_second: float) -> None:
        self._is_on = per_second > 0
        self._budget = Budget(per_second, max(1.0, per_second))
        self._stays: dict[Place, _Stay] = {}

    def __len__(self) -> int:
        """How many places are in quarantine."""
        return len(self._stays)

    def answered(self, place: Place, *, bad: bool, at: float) -> None:
        """A probe of the plan, or an extra one, came back."""
        stay = self._stays.get(place)
        if stay is None:
            if bad and self._is_on and len(self._stays) < MAX_PLACES:
                self._stays[place] = _Stay(at, at)
            return
        stay.under_way = False
        stay.asked_at = max(stay.asked_at, at)
        stay.good = 0 if bad else stay.good + 1
        if bad:
            stay.failed_at = at
        elif stay.good >= CALM_ANSWERS and at - stay.failed_at >= CALM_SECONDS:
            del self._stays[place]

    def gave_up(self, place: Place) -> None:
        """An extra probe said nothing (our own fault)."""
        stay = self._stays.get(place)
        if stay is not None:
            stay.under_way = False

    def keep(self, keys: frozenset[Key]) -> None:
        """Keys were planned anew: others are not asked any more."""
        self._stays = {place: stay for place, stay in self._stays.items() if place.key in keys}

    def due(self, at: float) -> tuple[Place, ...]:
        """The extra probes to start now; they count as under way."""
        waiting = sorted(
            (
                (stay.asked_at, place.cell.index, place.key.pk, place)
                for place, stay in self._stays.items()
                if not stay.under_way and at - stay.asked_at >= QUARANTINE_GAP_SECONDS
            ),
            key=lambda waited: waited[:3],
        )
        chosen = tuple(waited[3] for waited in self._budget.spend(waiting, at))
        for place in chosen:
            self._stays[place].under_way = True
            self._stays[place].asked_at = at
        return chosen


class Confirmation(msgspec.Struct, frozen=True):
    """An extra attempt. ``key``, ``address``: where it failed for the other one; None: wherever the turn goes."""

    cell: Cell
    key: Key | None = None
    address: str | None = None


class Confirmer:
    """One host's answers to asks; ``per_minute`` is its budget."""

    def __init__(self, zone: str, cells: Iterable[Cell], per_minute: int) -> None:
        self._zone = zone
        self._cells = {(cell.endpoint, cell.operation, cell.connection): cell for cell in cells}
        self._per_minute = per_minute
        self._spent: deque[float] = deque()
        self._looked_at: dict[Cell, float] = {}
        self.counts = dict.fromkeys(("looked", "own_zone", "unknown_cell", "twice", "budget"), 0)
        """What became of asks."""

    def cell(self, ask: Ask) -> Cell | None:
        """The cell that an ask is about, if this host asks it at all."""
        return self._cells.get((ask.endpoint, ask.operation, ask.connection))

    def take(self, ask: Ask, keys: Iterable[Key], at: float) -> Confirmation | None:
        """The attempt to make at monotonic ``at``, None for none."""
        cell = self.cell(ask)
        why = self._why_not(ask, cell, at)
        self.counts[why or "looked"] += 1
        if why is not None or cell is None:
            return None
        self._spent.append(at)
        self._looked_at[cell] = at
        key = next((key for key in keys if ask.partition is not None and key.partition == ask.partition), None)
        return Confirmation(cell, key, ask.address)

    def _why_not(self, ask: Ask, cell: Cell | None, at: float) -> str | None:
        while self._spent and self._spent[0] <= at - MINUTE_SECONDS:
            self._spent.popleft()
        if ask.zone == self._zone:
            return "own_zone"
        if cell is None:
            return "unknown_cell"
        if at - self._looked_at.get(cell, float("-inf")) < TWICE_SECONDS:
            return "twice"
        return "budget" if len(self._spent) >= self._per_minute else None


@dataclass(slots=True)
class _Watched:
    address: str | None
    until: float
    looked_at: float
    looks: int = 0


class CloseWatch:
    """The cells that one host looks at closely; ``per_second`` is its budget for all of them together, 0: none.

    Where one attempt in a hundred fails, the plan alone shows the end of it only after minutes. Two looks of three go to the address
    that failed, the third goes by the turn, so that other addresses that are as ill are seen, too.
    """

    def __init__(self, per_second: float) -> None:
        self._is_on = per_second > 0
        self._budget = Budget(per_second, 2.0)
        self._cells: dict[Cell, _Watched] = {}

    def __len__(self) -> int:
        """How many cells are watched."""
        return len(self._cells)

    def failed(self, cell: Cell, address: str | None, at: float) -> None:
        """An attempt failed at monotonic ``at``: of this host, or of another zone's."""
        known = self._cells.get(cell)
        if known is not None:
            known.address, known.until = address or known.address, at + WATCH_SECONDS
        elif self._is_on and len(self._cells) < MAX_WATCHED:
            self._cells[cell] = _Watched(address, at + WATCH_SECONDS, at)

    def due(self, at: float) -> tuple[Confirmation, ...]:
        """The looks to take now, those that waited longest first."""
        self._cells = {cell: watched for cell, watched in self._cells.items() if at < watched.until}
        waiting = [
            (w.looked_at, cell.index, cell) for cell, w in self._cells.items() if at - w.looked_at >= WATCH_GAP_SECONDS
        ]
        chosen = self._budget.spend(sorted(waiting, key=lambda one: one[:2]), at)
        return tuple(self._look(cell, at) for _, _, cell in chosen)

    def _look(self, cell: Cell, at: float) -> Confirmation:
        watched = self._cells[cell]
        watched.looked_at, watched.looks = at, watched.looks + 1
        return Confirmation(cell, None, watched.address if watched.looks % 3 else None)
