"""Bugs planted on purpose: a simulation that does not find them proves nothing (shell).

Each replaces one decision of the store's code for as long as it is planted. ``tests/simulation`` sees to it that each is found.
"""

import contextlib
import math
from collections.abc import Callable, Iterator
from typing import Any

from cfa.deployments.gate import comparison, history
from cluster.admission.allowance import Allowance
from cluster.admission.budget import Budget
from cluster.global_tables import proposer, state
from cluster.node import copying
from cluster.replication import leading
from cluster.replication.lease import NEVER, Lease
from cluster.routing.coordinator import Coordinator
from cluster.routing.tables import TableCache
from cluster.storage.index_rows import IndexRows
from cluster.storage.table import ItemTable
from cluster.storage.wal import Wal

Place = tuple[Any, str, Any]
"""An object, the name of its attribute, and what to put there."""


def _one_fsync() -> list[Place]:
    """A write is acknowledged as soon as one replica has it on its disk."""
    return [(leading, "COPIES", 1), (leading, "chosen", lambda stored, _members, _zone_of: max(stored.values()))]


def _lease_ignored() -> list[Place]:
    """A leader that once had a lease reads and leads on for ever."""
    return [
        (Lease, "valid", lambda self, _at: self.until > NEVER),
        (leading, "keep_office", lambda _s, _at: None),
    ]


def _torn_tail() -> list[Place]:
    """A torn tail stays in the WAL, and what is written after it is never read again."""
    return [(Wal, "_make_sound", lambda *_args, **_kwargs: True)]


def _no_hand_over() -> list[Place]:
    """A leader keeps its office until its process ends."""
    return [(leading, "hand_over", lambda *_args: None)]


def _stale_index() -> list[Place]:
    """An item stays in an index when it is deleted or loses its key."""
    real = vars(IndexRows)["_set"]
    return [(IndexRows, "_set", lambda self, build, place, entry: entry and real(self, build, place, entry))]


def _early_index() -> list[Place]:
    """A replica answers from an index that it is still backfilling."""
    return [(ItemTable, "complete_indexes", lambda self, group: [b for b in self.indexes.builds() if b.group == group])]


def _intent_dropped() -> list[Place]:
    """A leader drops an overdue intent without asking whether its transaction has committed."""
    return [(Coordinator, "recover", lambda self, attempt, held: self.finish(attempt, held, ()))]


def _split_skips_log() -> list[Place]:
    """A split copies the parent's rows, but not what is written meanwhile."""
    return [(copying, "tail", lambda parent, _lsn: ({}, parent.replica.applied_lsn))]


def _silent_hits() -> list[Place]:
    """A hit in a router's cache does not ask MemDS."""
    return [(TableCache, "hit", lambda *_args: None)]


def _use_not_charged() -> list[Place]:
    """Admission control ignores what routers have used."""
    return [(Budget, "charge", lambda *_args: None)]


def _fails_closed() -> list[Place]:
    """A router without a valid grant admits nothing."""
    return [(Allowance, "_expire", lambda self, _at: setattr(self, "_tokens", -math.inf))]


def _last_arrival_wins() -> list[Place]:
    """A region keeps whatever another sends, even if it has something newer."""
    return [(state, "supersedes", lambda _new, _old: True)]


def _one_region_decides() -> list[Place]:
    """The first region that answers decides a strong read or write."""
    return [(proposer, "MAJORITY", 1)]


def _move_loses_rows() -> list[Place]:
    """A new replica keeps only the last slice of its snapshot."""
    return [(ItemTable, "preload", lambda *_args: None)]


def _gate_ignores_failures() -> list[Place]:
    """The deployment gate counts only good answers."""
    return [(history, "BAD", ())]


def _gate_without_baseline() -> list[Place]:
    """The deployment gate blames a version for an outage of all."""
    return [(comparison, "WORSE", -math.inf), (comparison, "TIMES_WORSE", 0)]


MUTATIONS: dict[str, Callable[[], list[Place]]] = {
    "move_loses_rows": _move_loses_rows,
    "gate_ignores_failures": _gate_ignores_failures,
    "gate_without_baseline": _gate_without_baseline,
    "silent_hits": _silent_hits,
    "use_not_charged": _use_not_charged,
    "fails_closed": _fails_closed,
    "last_arrival_wins": _last_arrival_wins,
    "one_region_decides": _one_region_decides,
    "one_fsync": _one_fsync,
    "lease_ignored": _lease_ignored,
    "intent_dropped": _intent_dropped,
    "split_skips_log": _split_skips_log,
    "torn_tail": _torn_tail,
    "stale_index": _stale_index,
    "early_index": _early_index,
    "no_hand_over": _no_hand_over,
}


@contextlib.contextmanager
def planted(mutation: str | None) -> Iterator[None]:
    """The bug is there until the end of the block; None: no bug."""
    places = MUTATIONS[mutation]() if mutation else []
    before = [(owner, name, getattr(owner, name)) for owner, name, _ in places]
    for owner, name, value in places:
        setattr(owner, name, value)
    try:
        yield
    finally:
        for owner, name, value in before:
            setattr(owner, name, value)
