"""Audit the archive: check each group's objects, their checksums and manifests, and that no entry is missing (shell).

A segment holds consecutive log entries, a snapshot holds the rows as of one log sequence number (LSN), and a manifest
describes either.
"""

from collections.abc import Callable
from dataclasses import dataclass, field

from cluster.archive import segment, snapshot
from cluster.archive.damage import Damage, Gap, ManifestWrong, Mismatch, Truncated
from cluster.archive.names import Inventory, groups, manifest_key, segment_key, snapshot_key
from cluster.archive.reading import check_manifest, read_manifest, read_segment, read_snapshot, take_inventory
from cluster.archive.reference import Reference
from cluster.archive.segment import Manifest, Segment
from cluster.archive.snapshot import Snapshot
from cluster.archive.store import ObjectStore, names
from cluster.storage.worker import Worker


@dataclass(slots=True)
class GroupAudit:
    """The contents and the problems of one group's folder.

    ``entries`` and ``size`` (bytes) are totals over the segments. ``first`` and ``last`` are their lowest and highest
    LSN, or 0 without segments. ``first_at`` and ``last_at`` are UTC seconds, or None if no entry has a timestamp.
    """

    group: str
    table: str = ""
    partition: str = ""
    segments: int = 0
    snapshots: int = 0
    entries: int = 0
    size: int = 0
    first: int = 0
    last: int = 0
    first_at: float | None = None
    last_at: float | None = None
    findings: list[Damage] = field(default_factory=list)

    def add(self, manifest: Manifest) -> None:
        """Add a segment to the totals."""
        self.table, self.partition = manifest.table, manifest.partition
        self.segments += 1
        self.entries += manifest.count
        self.size += manifest.size
        self.first = min(self.first, manifest.first) if self.first else manifest.first
        self.last = max(self.last, manifest.last)
        self.first_at = _earlier(self.first_at, manifest.first_at)
        self.last_at = _later(self.last_at, manifest.last_at)


def _earlier(one: float | None, other: float | None) -> float | None:
    return min((at for at in (one, other) if at is not None), default=None)


def _later(one: float | None, other: float | None) -> float | None:
    return max((at for at in (one, other) if at is not None), default=None)


async def archived_groups(store: ObjectStore) -> tuple[str, ...]:
    """Return all groups that have objects."""
    return groups(await names(store, ""))


async def summarize(store: ObjectStore, group: str) -> GroupAudit:
    """Summarize the folder from its manifests alone. A segment without one is a finding, unless it is the newest."""
    found = await take_inventory(store, group)
    audit = GroupAudit(group, snapshots=len(found.snapshots))
    for first in found.segments:
        key = segment_key(group, first)
        try:
            manifest = await read_manifest(store, key)
        except ManifestWrong as damage:
            audit.findings.append(damage)
            continue
        if manifest is not None:
            audit.add(manifest)
        elif first != found.segments[-1]:  # the newest segment's manifest may still be uploading
            audit.findings.append(ManifestWrong("it is missing", key=manifest_key(key)))
    return audit


async def verify(
    store: ObjectStore, group: str, worker: Worker, progress: Callable[[str], None] = lambda _: None
) -> GroupAudit:
    """Read and check every object of ``group``. Raises :class:`ArchiveUnavailable`.

    Each snapshot must equal the result of replaying the segments before it. ``progress`` is called with each segment's
    key.
    """
    found = await take_inventory(store, group)
    audit = GroupAudit(group, snapshots=len(found.snapshots))
    check = _Check(store, found, worker, audit)
    for first in found.segments:
        progress(segment_key(group, first))
        await check.snapshots_before(first)
        await check.segment(first)
    await check.snapshots_before(None)
    return audit


class _Check:
    """Checks one group's objects in log order, and replays the segments to compare the rows with each snapshot."""

    def __init__(self, store: ObjectStore, found: Inventory, worker: Worker, audit: GroupAudit) -> None:
        self._store, self._found, self._worker, self._audit = store, found, worker, audit
        self._reference: Reference | None = Reference(found.group)
        """The rows replayed so far. After a gap or an unreadable segment, None until the next snapshot."""
        self._covered: int | None = 0
        """The highest LSN checked so far. None after an unreadable segment, whose last LSN is unknown."""
        self._waiting = list(found.snapshots)
        """The LSNs of the snapshots that are not checked yet, in order."""

    async def segment(self, first: int) -> None:
        """Check one segment and its manifest."""
        key = segment_key(self._found.group, first)
        try:
            read = await read_segment(self._store, self._found.group, first, self._worker)
            if read is None:
                raise Truncated("it was listed and is gone", key=key, lsn=first)
        except Damage as damage:
            self._covered = None
            self._found_wrong(damage)
            return
        decoded, data = read
        described = segment.manifest(decoded, data)
        self._audit.add(described)
        self._replay(decoded, key)
        try:
            await self._manifest(key, described, newest=first == self._found.segments[-1])
        except Damage as damage:
            self._audit.findings.append(damage)

    def _replay(self, decoded: Segment, key: str) -> None:
        # ``missing`` is the first LSN not seen yet. After an unreadable segment it is unknown, so assume no gap.
        missing = decoded.first if self._covered is None else self._covered + 1
        self._covered = max(self._covered or 0, decoded.last)
        if decoded.first > missing:
            self._found_wrong(
                Gap(f"nothing is archived from LSN {missing} to {decoded.first - 1}", key=key, lsn=missing)
            )
        if self._reference is not None:
            self._reference.place = self._reference.place or decoded.place
            self._reference.fold(decoded.entries)

    def _found_wrong(self, damage: Damage) -> None:
        """Record damage that makes it impossible to replay further until the next snapshot."""
        self._audit.findings.append(damage)
        self._reference = None

    async def _manifest(self, key: str, described: Manifest, *, newest: bool = False) -> None:
        manifest = await read_manifest(self._store, key)
        if manifest is not None:
            check_manifest(manifest, described, key=key)
        elif not newest:  # the newest segment's manifest may still be uploading
            self._audit.findings.append(ManifestWrong("it is missing", key=manifest_key(key)))

    async def snapshots_before(self, first: int | None) -> None:
        """Check the snapshots before the segment that begins at LSN ``first``, or all remaining ones if it is None."""
        while self._waiting and (first is None or self._waiting[0] < first):
            await self._snapshot(self._waiting.pop(0))

    async def _snapshot(self, lsn: int) -> None:
        key = snapshot_key(self._found.group, lsn)
        try:
            read = await read_snapshot(self._store, self._found.group, lsn, self._worker)
            if read is None:
                raise Truncated("it was listed and is gone", key=key, lsn=lsn)
            decoded, data = read
            await self._manifest(key, snapshot.manifest(decoded, data))
        except Damage as damage:
            self._audit.findings.append(damage)
            return
        self._compare(decoded, key)

    def _compare(self, decoded: Snapshot, key: str) -> None:
        reference = self._reference
        if reference is not None and reference.lsn == decoded.lsn and reference.ordered() != decoded.rows:
            self._audit.findings.append(
                Mismatch("it differs from the rows that the earlier segments give", key=key, lsn=decoded.lsn)
            )
        if reference is None or reference.lsn < decoded.lsn:
            self._begin_with(decoded)

    def _begin_with(self, decoded: Snapshot) -> None:
        """Restart the replay from a snapshot, because the entries before it have expired or are missing."""
        # Entries before the oldest segment may simply have expired. Only those missing after a segment are a gap.
        if self._audit.segments and self._covered is not None and self._covered < decoded.lsn:
            self._audit.findings.append(
                Gap(
                    f"LSN {self._covered + 1} to {decoded.lsn} were never archived",
                    lsn=self._covered + 1,
                    key=snapshot_key(self._found.group, decoded.lsn),
                )
            )
        self._reference = Reference.of(decoded)
        self._covered = max(self._covered or 0, decoded.lsn)
