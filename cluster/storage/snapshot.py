"""Fetching a partition's items from another replica, part by part (shell)."""

from dataclasses import dataclass

from cluster.contract.messages import FetchSnapshot, Row, SnapshotPart
from cluster.replication.membership import Config
from cluster.transport.hub import Hub

PART_TIMEOUT_SECONDS = 5.0
SLICE_ROWS, SLICE_BYTES, SLICE_SECONDS = 1000, 256 * 1024, 0.05
"""A snapshot is written in slices of this size, with this pause between them, so that the node goes on serving."""


@dataclass(frozen=True, slots=True)
class Snapshot:
    """A replication group's rows and members as of the log sequence number ``lsn``. Some rows may be newer."""

    lsn: int
    rows: list[Row]
    config: Config

    def slices(self) -> list[list[Row]]:
        """Split the rows into slices, in order. There is at least one, and only the last may be empty."""
        found: list[list[Row]] = [[]]
        size = 0
        for row in self.rows:
            found[-1].append(row)
            size += len(row.body)
            if size >= SLICE_BYTES or len(found[-1]) >= SLICE_ROWS:
                found.append([])
                size = 0
        return found


async def fetch_snapshot(hub: Hub, node: str, source: str, group: str, *, items: bool = True) -> Snapshot:
    """Fetch a snapshot of ``group`` from the node ``source``, on behalf of the local ``node``.

    Raises Unreachable, NoAnswer, or ValueError if the source refuses.

    Rows of later parts may be newer than the LSN: applying the log from there on makes them right again, because an
    entry holds an item's whole image. Without ``items`` only the members are asked for.
    """
    rows: list[Row] = []
    first: SnapshotPart | None = None
    after = None
    while True:
        request = FetchSnapshot(group, after, items=items)
        part = await hub.ask(node, source, request, timeout_seconds=PART_TIMEOUT_SECONDS)
        if not isinstance(part, SnapshotPart):
            raise ValueError(f"{source} refused a snapshot: {part}")  # noqa: TRY004
        first = first or part
        rows += part.rows
        if not part.more:
            return Snapshot(first.lsn, rows, first.config)
        after = (part.rows[-1].hash, part.rows[-1].partition_key, part.rows[-1].sort_key)
