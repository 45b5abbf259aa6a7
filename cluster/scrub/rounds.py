"""Run one scrub of a replication group on its leader: find the rows that differ, and repair them (shell).

1. Write a *marker* to the log. Each replica computes a digest of its rows when it applies the marker.
2. Compare the digests, which have one hash for each range of key hashes (*bucket*).
3. For each bucket that differs, compare the fingerprints (*prints*) of its rows.
4. Repair the rows that differ.

Some scrubs also compare the *reference*: the rows as rebuilt from the archive.
"""

import logging
from collections.abc import Callable

from cluster.archive.damage import Damage
from cluster.archive.hosting import NodeArchive
from cluster.archive.reference import Reference
from cluster.archive.store import ArchiveUnavailable
from cluster.contract.messages import DigestIs, Position, Print, WhatDigest
from cluster.replica.group import HostedGroup
from cluster.replica.host import Host
from cluster.replication.messages import Accepted
from cluster.scrub.comparison import Finding, compare, suspicious
from cluster.scrub.digest import Digester, bucket_of, print_of
from cluster.scrub.metrics import ScrubMetrics
from cluster.scrub.repairing import Repairer, RepairResult
from cluster.scrub.replicas import Replicas
from cluster.scrub.schedule import GroupScrub
from cluster.scrub.settling import ARCHIVE
from cluster.storage.records import SCRUB_MARKER, is_marker

logger = logging.getLogger("cluster")

DIGEST_SECONDS = 30.0
"""A replica that has no digest by then is left out."""
SHOWN = 5
"""The most row positions that one log message lists."""
NOT_ASKED = "not asked"


class Rounds:
    """Runs the scrubs of one node. ``clock`` returns monotonic seconds."""

    def __init__(
        self,
        node: Host,
        *,
        replicas: Replicas,
        archive: NodeArchive | None,
        metrics: ScrubMetrics,
        clock: Callable[[], float],
    ) -> None:
        self._node, self._replicas, self._archive, self._metrics, self._clock = node, replicas, archive, metrics, clock
        self.repairer = Repairer(node, replicas, metrics, self._reference_or_none)

    async def scrub(self, group: HostedGroup, *, with_archive: bool) -> GroupScrub | None:
        """Compare the replicas and repair what differs. Return None if the marker or a repair cannot be written."""
        started = self._clock()
        question = await self._mark(group)
        if question is None:
            return None
        digests = await self._replicas.digests(group, question, DIGEST_SECONDS)
        members = self._replicas.of(group)
        reference, archive_status = await self._reference(group, question.lsn) if with_archive else (None, NOT_ASKED)
        outcomes, compared = await self._compare(group, question.lsn, digests, reference)
        if RepairResult.NOT_DONE in outcomes.values():
            return None
        seconds = self._clock() - started
        self._metrics.seconds.observe(seconds)
        wrong = [outcome for outcome in outcomes.values() if outcome is not RepairResult.AGREED]
        found = GroupScrub(
            lsn=question.lsn,
            at=self._node.wall_clock(),
            seconds=round(seconds, 3),
            replicas=tuple(node for node in members if node in compared),
            complete=compared.issuperset(members) and len(members) > 1,
            reference=archive_status,
            # A damaged archive counts as one more mismatch.
            mismatches=len(wrong) + archive_status.startswith("damaged"),
            repaired=wrong.count(RepairResult.REPAIRED),
            undecided=wrong.count(RepairResult.UNDECIDED),
        )
        if not found.clean:
            places = [
                (outcome.value, place) for place, outcome in outcomes.items() if outcome is not RepairResult.AGREED
            ]
            logger.error("%s: scrub of %s: %s: %s", self._node.name, group.name, found, places[:SHOWN])
        return found

    async def _mark(self, group: HostedGroup) -> WhatDigest | None:
        """Write a marker, and return the request for the digests at it, or None if this node cannot write to the log.

        A marker at the log's end is reused, so that an idle group's log does not grow. ``anew`` then makes the replicas
        read their rows again.
        """
        if not group.leads() or self._node.log.full or self._node.sheds_writes():
            return None
        last = group.replica.commit_lsn
        entries = group.replica.entries(last, last)
        if entries and is_marker(entries[0].payload) and group.replica.last_lsn == last:
            return WhatDigest(group.name, last, anew=True)
        decision = await group.propose(SCRUB_MARKER, must_serve=False)
        return WhatDigest(group.name, decision.lsn) if isinstance(decision, Accepted) else None

    # --- the archive ----------------------------------------------------------------------------------------------------

    async def _reference(self, group: HostedGroup, lsn: int) -> tuple[Reference | None, str]:
        """Return the archive's rows as of ``lsn``, or None, and the status to report in ``GroupScrub.reference``."""
        if self._archive is None:
            return None, "unavailable: nothing is archived"
        try:
            return await self._archive.reference(group.name, lsn), "compared"
        except ArchiveUnavailable as error:
            return None, f"unavailable: {error}"
        except Damage as error:
            self._metrics.mismatches.inc()
            logger.error("%s: the archive of %s is damaged: %s", self._node.name, group.name, error)  # noqa: TRY400
            return None, f"damaged: {error}"

    async def _reference_or_none(self, group: HostedGroup, lsn: int) -> Reference | None:
        reference, archive_status = await self._reference(group, lsn)
        logger.info("%s: comparing with the archive of %s: %s", self._node.name, group.name, archive_status)
        return reference

    async def _digest(self, reference: Reference) -> DigestIs:
        assert self._archive is not None

        def digest() -> DigestIs:
            digester = Digester()
            digester.take(reference.ordered())
            return digester.digest(reference.lsn)

        return await self._archive.in_worker(digest)

    # --- rows -----------------------------------------------------------------------------------------------------------

    async def _compare(
        self, group: HostedGroup, lsn: int, digests: dict[str, DigestIs], reference: Reference | None
    ) -> tuple[dict[Position, RepairResult], set[str]]:
        """Return the result for each suspect row, and the replicas that returned everything requested."""
        compared = set(digests)
        if reference is not None:
            digests = {**digests, ARCHIVE: await self._digest(reference)}
        outcomes: dict[Position, RepairResult] = {}
        for finding in compare(digests):
            prints = await self._prints(group, finding, tuple(name for name in digests if name != ARCHIVE), reference)
            compared &= prints.keys()
            places = suspicious(prints, lsn)
            logger.info("%s: %s: %s, %d rows to look at", self._node.name, group.name, finding, len(places))
            outcomes |= await self.repairer.repair_all(group, places, reference)
        return outcomes, compared

    async def _prints(
        self, group: HostedGroup, finding: Finding, nodes: tuple[str, ...], reference: Reference | None
    ) -> dict[str, list[Print]]:
        prints = await self._replicas.prints(group, finding.bucket, nodes)
        if reference is not None:
            rows = reference.ordered()
            prints[ARCHIVE] = [print_of(row) for row in rows if bucket_of(row.hash) == finding.bucket]
        return prints
