"""One step of a split's copy: what the parent offers a child, and what the child logs of it (shell).

A step has the parent's log entries since the last step, and then the next slice of its rows. Entries hold whole rows, so the child
equals the parent once it has every slice and every entry. When the parent's log no longer reaches back, the slices begin again.
"""

import contextlib
from collections.abc import Mapping

import msgspec

from cluster.contract.messages import CopyProgress, Position, RowsToCopy
from cluster.contract.store import ItemKey, Partition
from cluster.replica.cutover import Stage
from cluster.replica.group import HostedGroup
from cluster.replica.host import Host
from cluster.replication.messages import Accepted, Ballot
from cluster.storage import split_rows
from cluster.storage.records import Change, changes_of, encode_changes
from cluster.storage.rows import place_of, sound, verified
from cluster.storage.table import CorruptItem, ItemTable

SLICE_ROWS = 250
SLICE_BYTES = 256 * 1024
TAIL_ENTRIES = 2000
TAIL_BYTES = 1024 * 1024
Bodies = dict[Position, bytes | None]
"""None deletes the row."""


def offer(items: ItemTable, parent: HostedGroup, child: Partition, progress: CopyProgress | None) -> RowsToCopy:
    """The step after ``progress``, from the parent's leader. Raises :class:`CorruptItem`."""
    applied = parent.replica.applied_lsn
    if progress is None or progress.lsn + 1 < parent.replica.first_lsn:
        progress = CopyProgress(applied, (child.start, b"", b""))
    bodies, lsn = tail(parent, progress.lsn)
    after, sliced_after = progress.after, None
    if after is not None and lsn == applied:
        rows = items.slice(parent.name, after, SLICE_ROWS, SLICE_BYTES)
        bodies |= {place_of(row): verified(row).body for row in rows if child.holds(row.hash)}
        sliced_after, after = after, place_of(rows[-1]) if rows and child.holds(rows[-1].hash) else None
    wanted = tuple(row for row in bodies.items() if child.holds(row[0][0]) and split_rows.is_copied(row[0]))
    final = after is None and lsn == applied and parent.cutover.stage() is Stage.SEALED
    return RowsToCopy(wanted, sliced_after, CopyProgress(lsn, after), final)


def tail(parent: HostedGroup, lsn: int) -> tuple[Bodies, int]:
    """Return the writes of the entries after ``lsn``, and the LSN of the last entry included."""
    bodies: Bodies = {}
    size = 0
    for entry in parent.replica.entries(lsn + 1, lsn + TAIL_ENTRIES):
        bodies |= {(c.hash, c.partition_key, c.sort_key): c.body for c in changes_of(entry.payload)}
        lsn, size = entry.lsn, size + len(entry.payload)
        if size >= TAIL_BYTES:
            break
    return bodies, lsn


def progress_of(items: ItemTable, child: HostedGroup) -> CopyProgress | None:
    """None: the copy begins, or begins again because the row is damaged."""
    position, *key = split_rows.place(child.partition.start, split_rows.PROGRESS)
    with contextlib.suppress(CorruptItem):
        if (body := items.get(child.name, position, ItemKey(*key))) is not None:
            return msgspec.msgpack.decode(body, type=CopyProgress)
    return None


def to_log(items: ItemTable, child: HostedGroup, step: RowsToCopy) -> Bodies:
    """The rows that differ, and the new progress. A repeated slice deletes the rows that the parent no longer has."""
    bodies, after, last = dict(step.rows), step.sliced_after, step.progress.after
    while after is not None:
        found = items.slice(child.name, after, SLICE_ROWS, SLICE_BYTES)
        rows = {place_of(row): row for row in found if last is None or place_of(row) <= last}
        for place, row in rows.items():
            if split_rows.is_copied(place) and bodies.setdefault(place, None) == row.body and sound(row):
                del bodies[place]
        after = max(rows, default=None)
    start = child.partition.start
    bodies[split_rows.place(start, split_rows.PROGRESS)] = None if step.final else msgspec.msgpack.encode(step.progress)
    if step.final:
        bodies[split_rows.place(start, split_rows.OPEN)] = split_rows.OPEN
    return bodies


async def log_rows(node: Host, group: HostedGroup, bodies: Mapping[Position, bytes | None], ballot: Ballot) -> bool:
    """Write rows in one entry, if the replica still leads under ``ballot``. The locks keep a repair from undoing it."""
    async with contextlib.AsyncExitStack() as stack:
        for _, *key in bodies:
            await stack.enter_async_context(group.requests.locks.held(ItemKey(*key)))
        if not group.leads() or group.replica.ballot != ballot or node.log.full or node.sheds_writes():
            return False
        at = node.wall_clock()
        payload = encode_changes([Change(*place, body, at) for place, body in bodies.items()])
        return isinstance(await group.propose(payload, must_serve=False), Accepted)
