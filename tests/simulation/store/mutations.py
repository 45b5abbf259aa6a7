"""Deliberate bugs for mutation testing, which prove that the simulation's checkers can find real ones (shell).

Each function below returns the patches for one bug in the store's code, and its docstring describes the wrong
behaviour. ``apply_mutation`` installs the patches temporarily. ``tests/simulation`` checks that each bug is detected.
"""

import contextlib
import math
from collections.abc import Callable, Iterator
from typing import Any

from cfa.deployments.gate import comparison
from cfa.statistics import versions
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

Patch = tuple[Any, str, Any]
"""An object, the name of one of its attributes, and the replacement value."""


def _one_fsync() -> list[Patch]:
    """Acknowledge a write as soon as one replica has it on disk."""
    return [(leading, "COPIES", 1), (leading, "chosen", lambda stored, _members, _zone_of: max(stored.values()))]


def _lease_ignored() -> list[Patch]:
    """Let a leader that once had a lease keep leading and serving reads forever."""
    return [
        (Lease, "valid", lambda self, _at: self.until > NEVER),
        (leading, "resign_if_lease_expired", lambda _state, _at: None),
    ]


def _torn_tail() -> list[Patch]:
    """Leave a half-written record at the end of the write-ahead log, so that later records cannot be read back."""
    return [(Wal, "_make_sound", lambda *_args, **_kwargs: True)]


def _no_hand_over() -> list[Patch]:
    """Let a leader keep its leadership until its process ends, instead of handing it over."""
    return [(leading, "hand_over", lambda *_args: None)]


def _stale_index() -> list[Patch]:
    """Leave an item in an index when it is deleted or loses its index key."""
    real = vars(IndexRows)["_set"]
    return [(IndexRows, "_set", lambda self, build, place, entry: entry and real(self, build, place, entry))]


def _early_index() -> list[Patch]:
    """Let a replica serve an index that it is still backfilling."""
    return [(ItemTable, "complete_indexes", lambda self, group: [b for b in self.indexes.builds() if b.group == group])]


def _intent_dropped() -> list[Patch]:
    """Release an overdue transaction's item lock (its intent) without checking whether the transaction committed."""
    return [(Coordinator, "recover", lambda self, attempt, held: self.finish(attempt, held, ()))]


def _split_skips_log() -> list[Patch]:
    """Copy the rows of a splitting partition, but not the writes made during the copy."""
    return [(copying, "tail", lambda parent, _lsn: ({}, parent.replica.applied_lsn))]


def _silent_hits() -> list[Patch]:
    """Skip the metadata store lookup that a router must make even when its cache has the entry."""
    return [(TableCache, "hit", lambda *_args: None)]


def _use_not_charged() -> list[Patch]:
    """Make admission control ignore the capacity that routers have used."""
    return [(Budget, "charge", lambda *_args: None)]


def _fails_closed() -> list[Patch]:
    """Make a router reject every request once the capacity granted by admission control has expired."""
    return [(Allowance, "_expire", lambda self, _at: setattr(self, "_tokens", -math.inf))]


def _last_arrival_wins() -> list[Patch]:
    """Let a region accept any replicated write, even if it has a newer one."""
    return [(state, "supersedes", lambda _new, _old: True)]


def _one_region_decides() -> list[Patch]:
    """Let the first region that responds decide a strong read or write."""
    return [(proposer, "MAJORITY", 1)]


def _move_loses_rows() -> list[Patch]:
    """Keep only the last chunk of the snapshot from which a new replica is built."""
    return [(ItemTable, "preload", lambda *_args: None)]


def _gate_ignores_failures() -> list[Patch]:
    """Make the deployment gate count only successful responses."""
    return [(versions, "BAD", ())]


def _gate_without_baseline() -> list[Patch]:
    """Make the deployment gate blame one version for an outage of all versions."""
    return [(comparison, "WORSE", -math.inf), (comparison, "TIMES_WORSE", 0)]


MUTATIONS: dict[str, Callable[[], list[Patch]]] = {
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
def apply_mutation(mutation: str | None) -> Iterator[None]:
    """Apply the named mutation for the duration of the block; None applies nothing."""
    patches = MUTATIONS[mutation]() if mutation else []
    originals = [(owner, name, getattr(owner, name)) for owner, name, _ in patches]
    for owner, name, value in patches:
        setattr(owner, name, value)
    try:
        yield
    finally:
        for owner, name, value in originals:
            setattr(owner, name, value)
