"""Build and parse the names of archived objects, and find segments and snapshots from a listing alone (pure).

``<group>/<first LSN>.wal`` is a segment of a replication group's log. ``<group>/<LSN>.snapshot`` holds its rows as of
that log sequence number (LSN). Each is described by a manifest, whose name adds ``.manifest``. LSNs have twenty digits,
so that names sort in log order.
"""

import re
from bisect import bisect_right
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Literal

Kind = Literal["wal", "snapshot"]
MANIFEST = ".manifest"
_NAME = re.compile(r"(?P<group>.+)/(?P<lsn>[0-9]{20})\.(?P<kind>wal|snapshot)(?P<manifest>\.manifest)?")


@dataclass(frozen=True, slots=True)
class Key:
    """A parsed object name. ``lsn`` is a segment's first LSN, or the LSN at which a snapshot was taken."""

    group: str
    lsn: int
    kind: Kind
    manifest: bool

    def __str__(self) -> str:
        """Return the name."""
        return f"{self.group}/{self.lsn:020d}.{self.kind}{MANIFEST if self.manifest else ''}"


def segment_key(group: str, first: int) -> str:
    """Return the name of the segment of ``group`` whose first entry is ``first``."""
    return str(Key(group, first, "wal", manifest=False))


def snapshot_key(group: str, lsn: int) -> str:
    """Return the name of the snapshot of ``group`` as of ``lsn``."""
    return str(Key(group, lsn, "snapshot", manifest=False))


def manifest_key(key: str) -> str:
    """Return the name of the manifest of the object ``key``."""
    return key + MANIFEST


def parse(name: str) -> Key | None:
    """Parse an object name, or return None if it is not one of the archive's."""
    found = _NAME.fullmatch(name)
    if found is None:
        return None
    kind: Kind = "wal" if found["kind"] == "wal" else "snapshot"
    return Key(found["group"], int(found["lsn"]), kind, manifest=found["manifest"] is not None)


@dataclass(frozen=True, slots=True)
class Inventory:
    """One group's objects: its segments' first LSNs and its snapshots' LSNs, both sorted, and its manifests' names."""

    group: str
    segments: tuple[int, ...] = ()
    snapshots: tuple[int, ...] = ()
    manifests: frozenset[str] = frozenset()

    def segment_with(self, lsn: int) -> int | None:
        """Return the first LSN of the segment that may hold ``lsn``: the last that begins at or before it."""
        index = bisect_right(self.segments, lsn)
        return self.segments[index - 1] if index else None

    def segments_from(self, lsn: int) -> tuple[int, ...]:
        """Return the first LSNs of the segments that may hold ``lsn`` or later entries."""
        index = max(0, bisect_right(self.segments, lsn) - 1)
        return self.segments[index:]

    def next_segment(self, lsn: int) -> int | None:
        """Return the first LSN of the first segment that begins after ``lsn``."""
        index = bisect_right(self.segments, lsn)
        return self.segments[index] if index < len(self.segments) else None

    def beyond_hole(self, position: int) -> int | None:
        """Return the LSN after which archiving continues if no replica has the entry after ``position``.

        Return None if there is no later snapshot to bridge the gap.
        """
        snapshot = next((lsn for lsn in self.snapshots if lsn > position), None)
        if snapshot is None:
            return None
        following = self.next_segment(position + 1)
        # If segments resume at or before the snapshot's LSN, continue with the first of them.
        return snapshot if following is None or following > snapshot else following - 1


def inventory(group: str, names: Iterable[str]) -> Inventory:
    """Build the inventory of ``group`` from a listing, ignoring other names."""
    keys = [(name, key) for name in names if (key := parse(name)) is not None and key.group == group]
    objects = [key for _, key in keys if not key.manifest]
    return Inventory(
        group,
        tuple(sorted(key.lsn for key in objects if key.kind == "wal")),
        tuple(sorted(key.lsn for key in objects if key.kind == "snapshot")),
        frozenset(name for name, key in keys if key.manifest),
    )


def groups(names: Iterable[str]) -> tuple[str, ...]:
    """Return the groups that have objects, in order."""
    return tuple(sorted({key.group for name in names if (key := parse(name)) is not None}))


def expired(found: Inventory, kept_snapshot: int, names: Iterable[str]) -> tuple[str, ...]:
    """Return the names that no rebuild as of LSN ``kept_snapshot`` or later needs, oldest first.

    A segment expires if the snapshot covers all its entries. Its name does not say where it ends, so the start of the
    next segment is used instead. A manifest expires with its object.
    """
    gone = set[str]()
    for name in names:
        key = parse(name)
        if key is None or key.group != found.group:
            continue
        if key.kind == "snapshot" and key.lsn < kept_snapshot:
            gone.add(name)
        following = found.next_segment(key.lsn) if key.kind == "wal" else None
        if following is not None and following <= kept_snapshot + 1:
            gone.add(name)
    return tuple(sorted(gone))
