"""Lets an eventual read on a follower see the writes that were acknowledged before it, unless that takes long (shell).

A follower receives an entry before the writer gets its answer, but learns of the commit later. A read that meets such an entry asks
the leader how far the log is committed, and waits until the follower has applied that much. This is Raft's read index (Ongaro,
"Consensus: Bridging Theory and Practice", §6.4) without the guarantee: when the leader or the disk is slow, the read goes ahead.
"""

import asyncio
import contextlib
from weakref import WeakKeyDictionary

from cluster.contract.messages import (
    Body,
    CommittedIs,
    NotLeader,
    ReadIndex,
    ReadItem,
    ReadPage,
    ReadRange,
    WhatCommitted,
)
from cluster.replica.group import HostedGroup
from cluster.replication.messages import Ballot, Committed
from cluster.transport.hub import Hub, NoAnswer, Outcome

WAIT_SECONDS = 0.1
"""The longest wait. It is below the router's timeout, so the read is not retried in another zone."""
SEARCHED_ENTRIES = 64
"""With more unapplied entries, a read waits without searching them for its key."""


class ReadBarrier:
    """Delays eventual reads on the storage node ``name`` until its replicas have caught up."""

    def __init__(self, name: str, hub: Hub) -> None:
        self._name, self._hub = name, hub
        self._waiting: dict[asyncio.Event, tuple[HostedGroup, int]] = {}
        """Each waiting read, with the LSN that its replica must apply."""
        self._stalled: WeakKeyDictionary[HostedGroup, tuple[Ballot, int]] = WeakKeyDictionary()
        """The ballot and LSN for which a read timed out.

        No other read waits until the replica applies that LSN, or follows a new leader.
        """

    def holds(self, group: HostedGroup, body: Body) -> bool:
        """Return True if ``body`` is an eventual read that could miss an acknowledged write, and should :meth:`wait`."""
        replica = group.replica
        if not isinstance(body, ReadItem | ReadRange | ReadPage | ReadIndex) or body.strong:
            return False
        unapplied = replica.last_lsn - replica.applied_lsn
        if unapplied <= 0 or replica.leader_hint in (None, self._name):
            return False
        if (stalled := self._stalled.get(group)) is not None and (replica.ballot, replica.applied_lsn) < stalled:
            return False
        if isinstance(body, ReadPage | ReadIndex) or unapplied > SEARCHED_ENTRIES:
            return True
        # An entry's bytes contain the partition keys that it changes. A false match only costs a request to the leader.
        key = body.key.partition_key if isinstance(body, ReadItem) else body.partition_key
        return any(key in entry.payload for entry in replica.unapplied())

    async def wait(self, group: HostedGroup) -> None:
        """Return when the replica has applied the committed part of its log, or after ``WAIT_SECONDS``."""
        replica, released = group.replica, asyncio.Event()
        leader, ballot, last = replica.leader_hint, replica.ballot, replica.last_lsn
        assert leader is not None

        def on_outcome(outcome: Outcome) -> None:
            if released not in self._waiting or isinstance(outcome, NoAnswer):
                return  # the read is over, or will time out below
            if isinstance(outcome, CommittedIs):
                # Wait only for entries that are committed, and that were here when the read arrived.
                self._waiting[released] = group, min(last, outcome.committed.committed)
                group.receive(leader, outcome.committed)
                self.applied()
            else:
                # The leader is unreachable or no longer leads, so the read goes ahead.
                released.set()

        self._waiting[released] = group, last
        try:
            self._hub.ask_then(self._name, leader, WhatCommitted(group.name), on_outcome, timeout_seconds=WAIT_SECONDS)
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(WAIT_SECONDS):
                    await released.wait()
        finally:
            del self._waiting[released]
        if not released.is_set():
            self._stalled[group] = ballot, last

    def applied(self) -> None:
        """Release the reads whose replicas have applied enough."""
        for released, (group, lsn) in self._waiting.items():
            if group.replica.applied_lsn >= lsn:
                released.set()


def committed_in(group: HostedGroup | None) -> Body:
    """Return the answer to :class:`WhatCommitted`. Only a ballot's leader may say which of its entries are committed."""
    if group is None or not group.leads():
        return NotLeader(None, "not_leader")
    return CommittedIs(Committed(group.replica.ballot, group.replica.commit_lsn))
