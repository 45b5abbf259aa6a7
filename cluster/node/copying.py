"""Copy rows from a partition that is being split (the parent) to one of its children, step by step (shell).

The parent's leader builds each step with :func:`offer`. The child's leader writes it with :func:`to_log` and
:func:`log_rows`. A step holds the parent's log entries since the last step, and then the next *slice* (batch) of its
rows. Entries hold whole rows, so the child is complete once it has every slice and every entry. If the parent has
already truncated entries that the child needs, the copy starts again.

The child asks for each step and logs its progress, so a deposed leader of the parent cannot overwrite newer rows.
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
"""A step takes no further log entries once it has this many bytes of them, or ``TAIL_ENTRIES`` entries."""
type Bodies = dict[Position, bytes | None]
"""Row contents by (key hash, partition key, sort key). None deletes the row."""


def offer(items: ItemTable, parent: HostedGroup, child: Partition, progress: CopyProgress | None) -> RowsToCopy:
    """Return the step that follows ``progress``. Raises :class:`CorruptItem`."""
    applied = parent.replica.applied_lsn
    if progress is None or progress.lsn + 1 < parent.replica.first_lsn:
        # Start from the beginning. Empty keys sort before every row at the child's first hash.
        progress = CopyProgress(applied, (child.start, b"", b""))
    bodies, lsn = tail(parent, progress.lsn)
    after, sliced_after = progress.after, None
    # ``after`` is the last row copied, or None once all slices are done. A slice shows the rows as of ``applied``, so
    # it is added only once the entries reach that LSN. ``sliced_after`` tells the child where the slice begins.
    if after is not None and lsn == applied:
        rows = items.slice(parent.name, after, SLICE_ROWS, SLICE_BYTES)
        bodies |= {place_of(row): verified(row).body for row in rows if child.holds(row.hash)}
        sliced_after = after
        after = place_of(rows[-1]) if rows and child.holds(rows[-1].hash) else None
    wanted = tuple(
        (place, body) for place, body in bodies.items() if child.holds(place[0]) and split_rows.is_copied(place)
    )
    # A sealed parent accepts no more writes, so nothing can follow this step.
    final = after is None and lsn == applied and parent.cutover.stage() is Stage.SEALED
    return RowsToCopy(wanted, sliced_after, CopyProgress(lsn, after), final)


def tail(parent: HostedGroup, lsn: int) -> tuple[Bodies, int]:
    """Return the writes of the entries after ``lsn``, and the LSN of the last entry included."""
    bodies: Bodies = {}
    size = 0
    for entry in parent.replica.entries(lsn + 1, lsn + TAIL_ENTRIES):
        bodies |= {
            (change.hash, change.partition_key, change.sort_key): change.body for change in changes_of(entry.payload)
        }
        lsn, size = entry.lsn, size + len(entry.payload)
        if size >= TAIL_BYTES:
            break
    return bodies, lsn


def progress_of(items: ItemTable, child: HostedGroup) -> CopyProgress | None:
    """Return the child's stored progress, or None if it is missing or damaged and the copy must start over."""
    position, *key = split_rows.place(child.partition.start, split_rows.PROGRESS)
    with contextlib.suppress(CorruptItem):
        if (body := items.get(child.name, position, ItemKey(*key))) is not None:
            return msgspec.msgpack.decode(body, type=CopyProgress)
    return None


def to_log(items: ItemTable, child: HostedGroup, step: RowsToCopy) -> Bodies:
    """Return the rows that the child must write for a step: those that differ from its own, and its progress."""
    bodies, after, last = dict(step.rows), step.sliced_after, step.progress.after
    # Compare the slice with the child's own rows in the same range. A ``last`` of None means the partition's end.
    while after is not None:
        found = items.slice(child.name, after, SLICE_ROWS, SLICE_BYTES)
        rows = {place_of(row): row for row in found if last is None or place_of(row) <= last}
        for place, row in rows.items():
            if not split_rows.is_copied(place):
                continue
            # If the copy started over, the child may have rows that the parent has since deleted.
            parent_body = bodies.setdefault(place, None)
            if parent_body == row.body and sound(row):
                del bodies[place]
        after = max(rows, default=None)
    start = child.partition.start
    # The final step deletes the progress row, and writes the OPEN row, which lets the child serve requests.
    bodies[split_rows.place(start, split_rows.PROGRESS)] = None if step.final else msgspec.msgpack.encode(step.progress)
    if step.final:
        bodies[split_rows.place(start, split_rows.OPEN)] = split_rows.OPEN
    return bodies


async def log_rows(node: Host, group: HostedGroup, bodies: Mapping[Position, bytes | None], ballot: Ballot) -> bool:
    """Write rows in one log entry if the replica still leads under ``ballot``, and return True if it was accepted.

    The rows are locked meanwhile, so that a concurrent repair by the scrub cannot write their old contents back.
    """
    async with contextlib.AsyncExitStack() as stack:
        for _, *key in bodies:
            await stack.enter_async_context(group.requests.locks.held(ItemKey(*key)))
        if not group.leads() or group.replica.ballot != ballot or node.log.full or node.sheds_writes():
            return False
        at = node.wall_clock()
        payload = encode_changes([Change(*place, body, at) for place, body in bodies.items()])
        # A child that is copying and a parent that is being sealed do not serve requests, but must write these rows.
        return isinstance(await group.propose(payload, must_serve=False), Accepted)
