"""A storage node's archive agent, which copies the committed log of each replica to the object store (shell).

Once a second, it carries out the steps that :mod:`cluster.archive.decision` chooses: *locate* the replica's position in
the archive, *seal* (upload) a segment of log entries, or *verify* an archived segment against the local log. A
:class:`Chain` holds each replica's progress, as a log sequence number (LSN).
"""

import asyncio
import logging
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Protocol

from cluster.archive import segment
from cluster.archive.chain import Chain
from cluster.archive.damage import Damage
from cluster.archive.decision import Limits, Locate, Seal, Verify, decide
from cluster.archive.names import Inventory, inventory, manifest_key, parse, segment_key
from cluster.archive.reading import check_manifest, checked_segment, read_manifest, take_inventory
from cluster.archive.segment import MAX_SEGMENT_ENTRIES, Place, Segment, compare
from cluster.archive.snapshot_writer import Snapshots
from cluster.archive.store import ArchiveUnavailable, ObjectStore, names
from cluster.contract.messages import Row
from cluster.replication.messages import Entry
from cluster.storage.worker import Worker

logger = logging.getLogger("cluster")

ROUND_SECONDS = 1.0
OPERATION_SECONDS = 60.0
"""The timeout for one group's steps in a *round*, one pass over all groups. Steps that time out are retried later."""

STEPS_A_ROUND = 16
"""The most steps for one group in a round.

A restarted replica verifies its whole log against the archive. At one segment a second that would take minutes, in
which nothing new is archived.
"""


class Source(Protocol):
    """A replica, as its archive agent sees it."""

    @property
    def place(self) -> Place:
        """The partition whose entries it holds."""
        ...

    @property
    def leads(self) -> bool:
        """True if it leads its group now."""
        ...

    @property
    def first(self) -> int:
        """The lowest LSN in its log."""
        ...

    @property
    def committed(self) -> int:
        """The highest committed LSN."""
        ...

    def between(self, first: int, last: int) -> tuple[Entry, ...]:
        """Return the log entries from ``first`` to ``last`` inclusive, as far as the log has them."""
        ...

    def rows(self) -> tuple[int, tuple[Row, ...]] | None:
        """Return the applied LSN and all rows as of that LSN, or None for a log replica, which has no rows."""
        ...


class Counts(Protocol):
    """The counters of the agent's metrics."""

    def segment_archived(self) -> None:
        """Count a segment that this replica archived."""
        ...

    def mismatch(self) -> None:
        """Count a difference between the archive and this replica, or a damaged object in the archive."""
        ...

    def gap(self) -> None:
        """Count a range of entries that the archive lacks and that no replica seems to have."""
        ...


@dataclass(frozen=True, slots=True, kw_only=True)
class ArchiveView:
    """The archiving status of one replica, for metrics and operators."""

    group: str
    table: str
    partition: str
    archived: int
    """The LSN up to which the log is archived and verified by this replica."""
    unarchived_bytes: int
    oldest_age_seconds: float
    """The age of the oldest entry that is committed but not archived."""
    stopped: bool
    """True if log truncation has stopped, because the archive is damaged or differs from the log."""


class ArchiveAgent:
    """Archives the logs of one node's replicas. :meth:`archived_lsn` says how far the node may truncate each.

    ``stalled`` returns True while an injected fault blocks the archive, and ``resting`` while the node is paused.
    ``clock`` returns monotonic seconds.
    """

    def __init__(
        self,
        node: str,
        *,
        store: ObjectStore,
        worker: Worker,
        limits: Limits,
        snapshots: Snapshots,
        sources: Callable[[], Iterable[Source]],
        counts: Counts,
        clock: Callable[[], float],
        stalled: Callable[[], bool] = lambda: False,
        resting: Callable[[], bool] = lambda: False,
    ) -> None:
        self._node, self._store, self._worker, self._limits = node, store, worker, limits
        self._snapshots, self._sources, self._counts = snapshots, sources, counts
        self._clock, self._stalled, self._resting = clock, stalled, resting
        self._chains: dict[str, Chain] = {}
        self._refused = False  # True while the archive is logged as unavailable

    # --- for the node ---------------------------------------------------------------------------------------------------

    def archived_lsn(self, group: str) -> int:
        """Return the LSN up to which the log is archived and verified by this replica, and so may be truncated."""
        chain = self._chains.get(group)
        return chain.archived if chain else 0

    def views(self) -> list[ArchiveView]:
        """Return the status of every replica on this node."""
        return [self._view(source) for source in self._sources()]

    def _view(self, source: Source) -> ArchiveView:
        chain = self._chain(source.place.group)
        oldest = chain.backlog.oldest_at
        return ArchiveView(
            group=source.place.group,
            table=source.place.table,
            partition=source.place.partition,
            archived=chain.archived,
            unarchived_bytes=chain.backlog.size,
            oldest_age_seconds=0.0 if oldest is None else self._clock() - oldest,
            stopped=chain.stopped,
        )

    def _chain(self, group: str) -> Chain:
        return self._chains.setdefault(group, Chain(group, self._limits))

    # --- running --------------------------------------------------------------------------------------------------------

    async def run(self) -> None:
        """Run one round a second until cancelled."""
        while True:
            await asyncio.sleep(ROUND_SECONDS)
            if not self._resting():
                await self.round()

    async def round(self) -> None:
        """Take the next steps for every group, and forget the groups that have left this node."""
        sources = list(self._sources())
        for gone in self._chains.keys() - {source.place.group for source in sources}:
            del self._chains[gone]
        for source in sources:
            self._chain(source.place.group).note(
                first=source.first, committed=source.committed, between=source.between, at=self._clock()
            )
        # After one group finds the archive unavailable, the rest back off without each waiting for a timeout.
        is_available = True
        for source in sources:
            chain = self._chain(source.place.group)
            if is_available:
                is_available = await self._run_steps(source, chain)
            else:
                chain.unavailable(self._clock())

    async def _run_steps(self, source: Source, chain: Chain) -> bool:
        """Take steps for as long as they make progress. Return False if the archive was unavailable."""
        try:
            async with asyncio.timeout(OPERATION_SECONDS):
                for _ in range(STEPS_A_ROUND):
                    # Learning that the next segment exists (``found``) is progress too, because it can be verified at
                    # once.
                    before = (chain.archived, chain.found)
                    await self.step(source, chain)
                    if (chain.archived, chain.found) == before:
                        break
        except (ArchiveUnavailable, TimeoutError) as error:
            chain.unavailable(self._clock())
            self._log_refusal(str(error) or "the archive took too long")
            return False
        except Damage as damage:
            chain.mismatched(self._clock())
            self._counts.mismatch()
            logger.error(  # noqa: TRY400 - a traceback would add nothing to the message
                "%s stops truncating %s: %s", self._node, chain.group, damage
            )
        return True

    def _log_refusal(self, problem: str | None) -> None:
        """Log once when the archive becomes unavailable, and once when it is back (``problem`` is None)."""
        if (problem is not None) is self._refused:
            return
        self._refused = problem is not None
        logger.warning("%s: %s", self._node, problem or "the archive accepts segments again")

    async def step(self, source: Source, chain: Chain) -> None:
        """Choose the next step and carry it out. Raises :class:`ArchiveUnavailable` and :class:`Damage`."""
        view = chain.view(leads=source.leads, first=source.first, committed=source.committed, between=source.between)
        decision = decide(view, self._limits, self._clock())
        if isinstance(decision, Locate | Seal | Verify) and self._stalled():
            raise ArchiveUnavailable("an injected fault blocks the archive")
        match decision:
            case Locate(first):
                await self._locate(chain, first)
            case Seal(first, last):
                await self._seal(source, chain, first, last)
            case Verify(key):
                await self._verify(source, chain, key)
            case _:
                return
        self._log_refusal(None)

    # --- the three things to do -----------------------------------------------------------------------------------------

    async def _locate(self, chain: Chain, first: int) -> None:
        """Continue from the segment that may hold LSN ``first``."""
        # A segment that holds ``first`` begins within MAX_SEGMENT_ENTRIES of it, so try a shorter listing from there.
        window = segment_key(chain.group, max(0, first - MAX_SEGMENT_ENTRIES))
        found = inventory(chain.group, await names(self._store, f"{chain.group}/", window))
        if found.segment_with(first) is None:
            found = await take_inventory(self._store, chain.group)
        begins = found.segment_with(first)
        # Resume just before that segment, so that it is verified next. ``ceiling`` is where a later segment begins.
        position = 0 if begins is None else begins - 1
        chain.located(position, first=first, ceiling=found.next_segment(max(first, position + 1)))

    async def _seal(self, source: Source, chain: Chain, first: int, last: int) -> None:
        if not source.leads:
            last = await self._below_later_segments(chain, first, last)
        entries = source.between(first, last)
        place = source.place
        data = await self._worker.run(lambda: segment.encode(place, entries))
        key = segment_key(chain.group, first)
        # If the segment exists already, ``chain.taken()`` makes the next step compare it with the local log.
        if not await self._store.put_if_absent(key, data):
            chain.taken()
            return
        chain.taken()  # if the manifest's upload fails, the next step verifies the segment and retries it
        await self._store.put_if_absent(manifest_key(key), _manifest(Segment(place=place, entries=entries), data))
        chain.advanced(last)
        self._counts.segment_archived()
        logger.info("%s archived %s: LSN %d to %d, %d bytes", self._node, chain.group, first, last, len(data))
        if source.leads:
            await self._take_snapshot(chain, last)

    async def _take_snapshot(self, chain: Chain, last: int) -> None:
        """Write a snapshot if one is due.

        Damage in the archive is reported, but does not stop truncation: the entries were verified when they were
        archived.
        """
        try:
            await self._snapshots.after_segment(self._store, chain.group, chain.sealed, last)
        except Damage as damage:
            self._counts.mismatch()
            logger.error("%s cannot rebuild %s: %s", self._node, chain.group, damage)  # noqa: TRY400

    async def _below_later_segments(self, chain: Chain, first: int, last: int) -> int:
        """Lower ``last`` so as not to overlap a later segment, which others may have archived in our absence."""
        later = inventory(chain.group, await self._store.list(f"{chain.group}/", after=segment_key(chain.group, first)))
        following = later.next_segment(first)
        return last if following is None else min(last, following - 1)

    async def _verify(self, source: Source, chain: Chain, key: str) -> None:
        wanted = parse(key)
        assert wanted is not None, key
        data = await self._store.get(key)
        if data is None:
            await self._on_missing_segment(source, chain, held=source.first <= wanted.lsn)
            return
        found = await self._compare_with_log(source, key, wanted.lsn, data)
        # Only committed entries can be compared, so a lagging replica must catch up first.
        if found.last > source.committed:
            chain.behind(self._clock())
            return
        await self._ensure_manifest(key, found, data)
        chain.advanced(found.last)
        if source.leads:
            # A restarted leader finds the segments that it archived before. The next one probably exists too.
            chain.taken()

    async def _compare_with_log(self, source: Source, key: str, first: int, data: bytes) -> Segment:
        """Return the segment in ``data``. Raises :class:`Damage` if it is corrupt or differs from the local log."""
        place, own = source.place, source.between(*segment.span_of(data))
        # Identical bytes need no decoding. Different bytes prove nothing, because after a change of leader two replicas
        # may hold the same entry under different ballots (election numbers).
        if own and own[0].lsn == first and await self._worker.run(lambda: segment.is_made_of(data, place, own)):
            return Segment(place=place, entries=own)
        found = await checked_segment(data, place.group, first, self._worker)
        if found.last <= source.committed:
            compare(found, source.between(found.first, found.last), key=key)
        return found

    async def _ensure_manifest(self, key: str, found: Segment, data: bytes) -> None:
        """Check the segment's manifest, or write it: the replica that archived the segment may have crashed midway."""
        manifest = await read_manifest(self._store, key)
        if manifest is None:
            await self._store.put_if_absent(manifest_key(key), _manifest(found, data))
        else:
            check_manifest(manifest, segment.manifest(found, data), key=key)

    async def _on_missing_segment(self, source: Source, chain: Chain, *, held: bool) -> None:
        # ``held`` is True if the local log still has the segment's first entry. ``chain.absent`` returns True only once
        # that entry has been missing from both places for long enough to count as lost.
        if not chain.absent(held=held, at=self._clock()):
            return
        found = await take_inventory(self._store, chain.group)
        if not chain.gap:
            chain.gap = True
            self._counts.gap()
            logger.error(
                "%s: LSN %d and on of %s is not archived, and no longer in the log here",
                self._node,
                chain.archived + 1,
                chain.group,
            )
        await self._go_on_after_gap(source, chain, found)

    async def _go_on_after_gap(self, source: Source, chain: Chain, found: Inventory) -> None:
        """Continue after lost entries from a snapshot. If there is none, the leader writes one from its live rows.

        Times within the gap cannot be restored.
        """
        beyond = found.beyond_hole(chain.archived)
        if beyond is None and source.leads and (held := source.rows()) is not None:
            beyond, rows = held
            await self._snapshots.bridge(self._store, source.place, beyond, rows)
            logger.error("%s bridges the hole in %s by a snapshot of LSN %d", self._node, chain.group, beyond)
        if beyond is not None:
            chain.located(beyond, first=source.first, ceiling=None)


def _manifest(found: Segment, data: bytes) -> bytes:
    return segment.encode_manifest(segment.manifest(found, data))
