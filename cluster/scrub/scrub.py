"""A storage node's scrub, which finds and repairs damaged rows in the background (shell).

As a leader, the node periodically compares the replicas of its groups (:mod:`cluster.scrub.rounds`), and repairs rows
that were found damaged when read. As a replica, it answers the leader's requests. It also verifies the pages and
indexes of its own item table.
"""

import asyncio
import contextlib
import logging
from collections.abc import Callable, Mapping, Sequence
from functools import partial

from cluster.archive.hosting import NodeArchive
from cluster.contract.messages import Body, Damaged, Position, WhatDigest, WhatPrints, WhatRow
from cluster.replica.group import HostedGroup
from cluster.replica.host import Host
from cluster.scrub.digesting import Digests
from cluster.scrub.indexes import IndexUpkeep
from cluster.scrub.metrics import ScrubMetrics
from cluster.scrub.repairing import RepairResult
from cluster.scrub.replicas import Replicas
from cluster.scrub.rounds import Rounds
from cluster.scrub.schedule import GroupScrub, Schedule, ScrubSettings
from cluster.storage.group_commit import GroupCommit
from cluster.storage.table import CorruptItem, ItemTable
from cluster.transport.hub import Hub

logger = logging.getLogger("cluster")

LOOK_SECONDS = 0.5
"""The longest pause between two checks for a due scrub, and the pause between attempts at a scrub on demand."""
ATTEMPTS = 4
"""The attempts at a scrub on demand, which may coincide with a change of membership or leader."""
MAX_CONCURRENT_REPAIRS = 64
"""The most concurrent repairs of rows that were found damaged when read. The next scrub finds any others."""
PIECE_PAGES = 256
"""The pages verified at once: a megabyte, which takes the worker a millisecond once it is read."""
PAUSE_SECONDS = 0.02
"""The pause after every ``PIECE_PAGES`` pages."""


class Scrub:
    """Runs one node's scrubs and repairs. ``resting`` returns True while the node is paused."""

    def __init__(
        self,
        node: Host,
        settings: ScrubSettings,
        *,
        hub: Hub,
        groups: Mapping[str, HostedGroup],
        archive: NodeArchive | None,
        clock: Callable[[], float],
        resting: Callable[[], bool],
    ) -> None:
        self._node, self._settings, self._hub, self._groups = node, settings, hub, groups
        self._clock, self._resting = clock, resting
        self._schedule = Schedule(settings)
        self._digests = Digests(node.name, items=node.items, log=node.log, groups=groups, condemn=node.condemn)
        self._replicas = Replicas(node.name, hub=hub, digests=self._digests, clock=clock)
        self.metrics = ScrubMetrics(node.metrics.registry, lambda: self._schedule.age(clock()))
        self._rounds = Rounds(node, replicas=self._replicas, archive=archive, metrics=self.metrics, clock=clock)
        self.indexes = IndexUpkeep(node, self.metrics, resting)
        self._scrub_lock = asyncio.Lock()
        self._repairs: dict[tuple[str, Position], asyncio.Task[RepairResult]] = {}

    # --- as a replica ---------------------------------------------------------------------------------------------------

    def marked(self, group: str, lsn: int) -> None:
        """Start a digest of the group's rows, because the scrub marker at ``lsn`` in its log was just applied."""
        self._digests.marked(group, lsn)

    async def answer(self, question: WhatDigest | WhatPrints | WhatRow, deadline: float) -> Body:
        """Answer a leader's request. ``deadline`` is on the event loop's clock."""
        return await self._replicas.answer(question, deadline)

    def met(self, group: str, error: CorruptItem) -> None:
        """Have the group's leader repair a row that this node found damaged when reading it."""
        hosted = self._groups.get(group)
        if hosted is None:
            return
        if hosted.leads():
            self._start_repair(hosted, error.place)
        elif (leader := hosted.replica.leader_hint) is not None:
            self._hub.notify(self._node.name, leader, Damaged(group, error.place))

    # --- as a leader ----------------------------------------------------------------------------------------------------

    def on_message(self, body: Damaged) -> None:
        """Start to repair a row that a replica has reported as damaged."""
        hosted = self._groups.get(body.group)
        if hosted is not None and hosted.leads():
            self._start_repair(hosted, body.place)

    def _start_repair(self, group: HostedGroup, place: Position) -> asyncio.Task[RepairResult] | None:
        """Return the task that repairs the row, starting one if needed, or None if too many repairs are running."""
        self._schedule.hurry(group.name, self._clock())
        known = self._repairs.get((group.name, place))
        if known is not None or len(self._repairs) >= MAX_CONCURRENT_REPAIRS:
            return known
        task = asyncio.get_running_loop().create_task(self._rounds.repairer.repair(group, place))
        self._repairs[group.name, place] = task
        task.add_done_callback(lambda done: self._on_repair_done(group.name, place, done))
        return task

    def _on_repair_done(self, group: str, place: Position, task: asyncio.Task[RepairResult]) -> None:
        self._repairs.pop((group, place), None)
        if not task.cancelled() and (error := task.exception()) is not None:
            logger.error("%s: repairing the row at %s of %s failed", self._node.name, place, group, exc_info=error)
        elif not task.cancelled():
            logger.info("%s: the damaged row at %s of %s: %s", self._node.name, place, group, task.result())

    async def repaired(self, group: str, places: Sequence[Position], until: float) -> bool:
        """Repair the rows that a read waits for, and return whether any is intact now, so that a retry may succeed.

        Repairs that are unfinished at ``until``, on the event loop's clock, continue in the background.
        """
        hosted = self._groups.get(group)
        tasks = [
            task for place in places if hosted is not None and (task := self._start_repair(hosted, place)) is not None
        ]
        if not tasks:
            return False
        wait_seconds = until - asyncio.get_running_loop().time()
        await asyncio.wait(tasks, timeout=max(0.0, wait_seconds))
        finished = (task for task in tasks if task.done() and not task.cancelled())
        return any(task.exception() is None and _is_intact(task.result()) for task in finished)

    async def repaired_held(self, group: str, place: Position) -> bool:
        """Repair a row whose key's lock the caller holds, and return whether it is intact now."""
        self._schedule.hurry(group, self._clock())
        hosted = self._groups.get(group)
        return hosted is not None and _is_intact(await self._rounds.repairer.repair_held(hosted, place))

    async def group(self, name: str, *, with_archive: bool = False) -> GroupScrub | None:
        """Scrub one group, and its archive if that is requested or due.

        Return None if this node is not its leader, or the log accepts no writes.
        """
        async with self._scrub_lock:
            self._update_led_groups()
            with_archive = self._schedule.begins(name, self._clock()) or with_archive
            group = self._groups.get(name)
            found = await self._rounds.scrub(group, with_archive=with_archive) if group is not None else None
            if found is not None:
                self._schedule.ended(name, found, self._clock())
            else:
                self._schedule.hurry(name, self._clock())
            return found

    async def now(self) -> dict[str, GroupScrub]:
        """Scrub this node's indexes, and each group that it leads, with its archive. Omit a group that it stops leading."""
        await self.indexes.scrub()
        found = {}
        for name in self._update_led_groups():
            for _ in range(ATTEMPTS):
                result = await self.group(name, with_archive=True)
                if result is not None:
                    found[name] = result
                    break
                await asyncio.sleep(LOOK_SECONDS)
        return found

    def views(self) -> dict[str, GroupScrub]:
        """Return the result of the last scrub of each group led here."""
        return {
            name: standing.last
            for name, standing in sorted(self._schedule.standings.items())
            if standing.last is not None
        }

    def _update_led_groups(self) -> list[str]:
        led = sorted(name for name, group in self._groups.items() if group.leads())
        self._schedule.leads(led, self._clock())
        return led

    async def run(self) -> None:
        """Run the scrubs, the page checks and the index backfills until cancelled."""
        try:
            async with asyncio.TaskGroup() as tasks:
                tasks.create_task(self._keep_scrubbing())
                tasks.create_task(self._keep_verifying())
                tasks.create_task(self.indexes.run())
        finally:
            for task in list(self._repairs.values()):
                task.cancel()
            self._digests.close()

    async def _keep_scrubbing(self) -> None:
        look = min(LOOK_SECONDS, self._settings.every_seconds / 4)
        while True:
            await asyncio.sleep(look)
            if self._resting():
                continue
            self._update_led_groups()
            if (name := self._schedule.due(self._clock())) is not None:
                await self.group(name)

    async def _keep_verifying(self) -> None:
        """Periodically check all pages and indexes of the item table. A table with a damaged page is replaced."""
        while True:
            await asyncio.sleep(self._settings.pages_every_seconds)
            if self._resting():
                continue
            with contextlib.suppress(OSError):  # an I/O error does not mean that the data is damaged
                if (damage := await damaged_page(self._node.items, self._node.log)) is not None:
                    self._node.condemn(damage)
            await self.indexes.scrub()


def _is_intact(outcome: RepairResult) -> bool:
    return outcome in (RepairResult.REPAIRED, RepairResult.AGREED)


async def damaged_page(items: ItemTable, log: GroupCommit) -> str | None:
    """Verify every page, in pieces between the worker's other jobs. Describe the damage, if any. Raises OSError."""
    first: int | None = 1
    while first is not None:
        damaged, first = await log.in_worker(partial(items.verify_pages, first, PIECE_PAGES))
        if damaged:
            return f"page {min(damaged)} and {len(damaged) - 1} others do not match their checksums"
        await asyncio.sleep(PAUSE_SECONDS)
    return None
