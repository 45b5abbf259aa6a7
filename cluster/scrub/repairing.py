"""Repair one row on its group's leader: collect each replica's copy, choose one, and write it to the log (shell).

The key's lock is held throughout, so no client writes the row. Once a replica has applied as much of the log as the
leader, its copy therefore stays the same. A node that lost leadership meanwhile writes nothing, even if it was elected
again.

A *reference* is the group's rows as rebuilt from the archive. It votes along with the replicas.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Sequence
from enum import StrEnum

from cluster.archive.damage import Damage
from cluster.archive.reference import Reference
from cluster.contract.messages import Position, Row, WhatRow
from cluster.global_tables.rows import lock_of
from cluster.replica.group import HostedGroup
from cluster.replica.host import Host
from cluster.replication.messages import Accepted
from cluster.scrub.metrics import ScrubMetrics
from cluster.scrub.replicas import Replicas
from cluster.scrub.settling import ARCHIVE, Seen, Settlement, Verdict, Vote, settle, vote_of, with_corroboration
from cluster.storage.records import Change, changes_of, encode_change, encode_erasure, item_checksum
from cluster.storage.system_rows import position_of

logger = logging.getLogger("cluster")

ROW_SECONDS = 0.7
"""A replica that does not return its row within this time has no vote."""
AT_ONCE = 16
"""The number of rows that are repaired concurrently."""


class RepairResult(StrEnum):
    """The result of a repair."""

    AGREED = "agreed"
    REPAIRED = "repaired"
    UNDECIDED = "undecided"
    ARCHIVE_DIFFERS = "archive_differs"
    NOT_DONE = "not_done"
    """Leadership was lost, or the log accepts no writes. A later scrub tries again."""


type FindReference = Callable[[HostedGroup, int], Awaitable[Reference | None]]
"""Rebuilds a group's rows as of a log sequence number (LSN) from the archive, or returns None if it cannot."""


class Repairer:
    """Repairs rows for one node.

    The constructor's ``reference`` is a function that builds a reference. That needs a download, so it is called only
    if neither the replicas nor the log in memory decide. The methods' ``reference`` is one that the caller already has.
    """

    def __init__(self, node: Host, replicas: Replicas, metrics: ScrubMetrics, reference: FindReference) -> None:
        self._node, self._replicas, self._metrics, self._reference = node, replicas, metrics, reference

    async def repair_all(
        self, group: HostedGroup, places: Sequence[Position], reference: Reference | None
    ) -> dict[Position, RepairResult]:
        """Repair several rows, :data:`AT_ONCE` at a time."""
        done: dict[Position, RepairResult] = {}
        for start in range(0, len(places), AT_ONCE):
            part = places[start : start + AT_ONCE]
            outcomes = await asyncio.gather(*(self.repair(group, place, reference) for place in part))
            done.update(zip(part, outcomes, strict=True))
        return done

    async def repair(self, group: HostedGroup, place: Position, reference: Reference | None = None) -> RepairResult:
        """Take the key's lock and repair the row at ``place``."""
        async with group.requests.locks.held(lock_of(place)):
            return await self.repair_held(group, place, reference)

    async def repair_held(
        self, group: HostedGroup, place: Position, reference: Reference | None = None
    ) -> RepairResult:
        """Repair a row whose key's lock the caller already holds."""
        if not group.leads():
            return RepairResult.NOT_DONE
        ballot, upto = group.replica.ballot, group.replica.applied_lsn
        replies = await self._replicas.rows(group, WhatRow(group.name, place, upto), ROW_SECONDS)
        current = {name: vote_of(reply.row) for name, reply in replies.items() if reply.applied >= upto}
        lagging = {name: vote_of(reply.row) for name, reply in replies.items() if reply.applied < upto}
        # A lagging copy may be outdated. It counts only if it is intact, and has the LSN and checksum of a current but
        # damaged copy. That shows that both come from the same write.
        votes = with_corroboration(current, lagging)
        settlement = settle(_with_archive(votes, group, place, reference, upto))
        # Without a majority, the leader's log votes in place of the archive, which is built from the same entries. The
        # log is kept apart from the item table, so this does not count the leader's copy twice.
        if settlement.verdict is Verdict.UNDECIDED and (from_log := logged(group, place, upto)) is not None:
            settlement = settle({**votes, ARCHIVE: from_log})
        if settlement.verdict is Verdict.UNDECIDED and reference is None:
            reference = await self._reference(group, upto)
            settlement = settle(_with_archive(votes, group, place, reference, upto))
        if group.replica.ballot != ballot or not group.leads():
            return RepairResult.NOT_DONE
        return await self._carry_out(group, place, settlement)

    async def _carry_out(self, group: HostedGroup, place: Position, settlement: Settlement) -> RepairResult:
        match settlement.verdict:
            case Verdict.AGREED:
                return RepairResult.AGREED
            case Verdict.UNDECIDED:
                self._metrics.mismatches.inc()
                self._metrics.undecided.inc()
                logger.info("%s: %s: no majority for the row at %s", self._node.name, group.name, place)
                return RepairResult.UNDECIDED
            case Verdict.ARCHIVE_DIFFERS:
                self._metrics.mismatches.inc()
                logger.info("%s: %s: the archive has another row at %s", self._node.name, group.name, place)
                return RepairResult.ARCHIVE_DIFFERS
            case _:
                return await self._rewrite(group, place, settlement)

    async def _rewrite(self, group: HostedGroup, place: Position, settlement: Settlement) -> RepairResult:
        if self._node.log.full or self._node.sheds_writes():
            return RepairResult.NOT_DONE
        # ``must_serve=False`` allows the repair even while a split keeps the partition closed to clients.
        decision = await group.propose(self._payload(group, place, settlement.row), must_serve=False)
        if not isinstance(decision, Accepted):
            return RepairResult.NOT_DONE
        self._metrics.mismatches.inc()
        self._metrics.repaired.inc()
        wrong = ", ".join(settlement.wrong)
        logger.info(
            "%s: %s: %s the row at %s, wrong on %s", self._node.name, group.name, settlement.verdict, place, wrong
        )
        return RepairResult.REPAIRED

    def _payload(self, group: HostedGroup, place: Position, row: Row | None) -> bytes:
        """Encode the repair as an ordinary write or delete.

        A row at an impossible position gets an erasure instead: it never came from the log, and the archive would
        reject a change there.
        """
        if row is None and not _possible(group, place):
            return encode_erasure(place)
        return encode_change(Change(*place, None if row is None else row.body, self._node.wall_clock()))


def _possible(group: HostedGroup, place: Position) -> bool:
    """Return whether the position's hash matches its key, and belongs to the group's partition."""
    ring_position, partition_key, sort_key = place
    return ring_position == position_of(partition_key, sort_key) and group.partition.holds(ring_position)


def logged(group: HostedGroup, place: Position, upto: int) -> Vote | None:
    """Return the row according to the leader's log, or None if the log does not reach back to its last change."""
    for entry in reversed(group.replica.entries(group.replica.first_lsn, upto)):
        for change in changes_of(entry.payload):
            if (change.hash, change.partition_key, change.sort_key) != place:
                continue
            if change.body is None:
                return Seen.ABSENT
            checksum = item_checksum(change.partition_key, change.sort_key, change.body, entry.lsn)
            return Row(*place, entry.lsn, checksum, change.body)
    return None


def _with_archive(
    votes: dict[str, Vote], group: HostedGroup, place: Position, reference: Reference | None, upto: int
) -> dict[str, Vote]:
    if reference is None or not _advance(group, reference, upto):
        return votes
    return {**votes, ARCHIVE: vote_of(reference.rows.get(place))}


def _advance(group: HostedGroup, reference: Reference, upto: int) -> bool:
    """Apply the local log to the reference, and return whether it has reached ``upto``.

    A concurrent repair may have advanced it further. That does no harm: this key is locked, so only others changed.
    """
    if reference.lsn < upto:
        try:
            reference.fold(group.replica.entries(reference.lsn + 1, upto))
        except Damage:  # the local log no longer reaches back to the reference
            return False
    return reference.lsn >= upto
