"""Send a scrub's requests from the leader to all storage replicas of its group, including its own (shell).

The leader requests the digests of all rows, then the rows' fingerprints (*prints*) in each hash range (*bucket*) that
differs, and finally single rows.
"""

import asyncio
from collections.abc import Callable, Coroutine
from typing import Any

from cluster.contract.messages import (
    Body,
    DigestIs,
    Position,
    Print,
    PrintsAre,
    Refused,
    RowIs,
    WhatDigest,
    WhatPrints,
    WhatRow,
)
from cluster.contract.store import ErrorKind
from cluster.replica.group import HostedGroup
from cluster.replication.membership import storage
from cluster.scrub.digesting import Digests
from cluster.transport.hub import Hub, NoAnswer, Unreachable

SILENT_SECONDS = 2.0
"""A member is skipped if it has been silent this much longer than the one heard most recently.

The limit is relative because, if all members seem silent, it was the leader that stalled.
"""
PRINTS_SECONDS = 5.0
ASK_SECONDS = 3.0


class Replicas:
    """A scrub's client for the storage replicas of the groups led here. ``clock`` returns monotonic seconds."""

    def __init__(self, node: str, *, hub: Hub, digests: Digests, clock: Callable[[], float]) -> None:
        self._node, self._hub, self._digests, self._clock = node, hub, digests, clock

    def of(self, group: HostedGroup) -> tuple[str, ...]:
        """Return the names of the group's storage replicas, in membership order."""
        return storage(group.replica.members)

    def _responsive(self, group: HostedGroup) -> list[str]:
        health = group.replica.health(self._clock())
        silences = {node: peer.silent_seconds for node, peer in health.peers.items()} if health else {}
        longest = min(silences.values(), default=0.0) + SILENT_SECONDS
        return [node for node in self.of(group) if silences.get(node, 0.0) <= longest]

    async def digests(self, group: HostedGroup, question: WhatDigest, seconds: float) -> dict[str, DigestIs]:
        """Fetch the digest of each replica that finishes it within about ``seconds``."""
        until = asyncio.get_running_loop().time() + seconds
        answers = await self._ask_all(group, lambda node: self._digest(node, question, until))
        return {node: answer for node, answer in answers.items() if isinstance(answer, DigestIs)}

    async def _digest(self, node: str, question: WhatDigest, until: float) -> Body | None:
        """Poll a replica for as long as it replies that its digest is in progress. Give up if it does not reply."""
        while True:
            answer = await self._ask(node, question, ASK_SECONDS)
            working = isinstance(answer, Refused) and answer.kind is ErrorKind.TIMEOUT
            if not working or asyncio.get_running_loop().time() > until:
                return answer
            # Repeat the request without ``anew``, which would restart the digest.
            question = WhatDigest(question.group, question.lsn)

    async def rows(self, group: HostedGroup, question: WhatRow, seconds: float) -> dict[str, RowIs]:
        """Fetch each replica's row at a position."""
        answers = await self._ask_all(group, lambda node: self._ask(node, question, seconds))
        return {node: answer for node, answer in answers.items() if isinstance(answer, RowIs)}

    async def prints(self, group: HostedGroup, bucket: int, nodes: tuple[str, ...]) -> dict[str, list[Print]]:
        """Fetch a bucket's prints from each of ``nodes``. Leave out a node that does not return every page."""
        found = await asyncio.gather(*(self._prints_of(node, group.name, bucket) for node in nodes))
        return {node: prints for node, prints in zip(nodes, found, strict=True) if prints is not None}

    async def _prints_of(self, node: str, group: str, bucket: int) -> list[Print] | None:
        prints: list[Print] = []
        after: Position | None = None
        while True:
            answer = await self._ask(node, WhatPrints(group, bucket, after), PRINTS_SECONDS)
            if not isinstance(answer, PrintsAre):
                return None
            prints += answer.prints
            if not answer.more:
                return prints
            after = (prints[-1].hash, prints[-1].partition_key, prints[-1].sort_key)

    async def _ask_all[T](self, group: HostedGroup, ask: Callable[[str], Coroutine[Any, Any, T]]) -> dict[str, T]:
        nodes = self._responsive(group)
        return dict(zip(nodes, await asyncio.gather(*map(ask, nodes)), strict=True))

    async def _ask(self, node: str, question: WhatDigest | WhatPrints | WhatRow, seconds: float) -> Body | None:
        if node == self._node:
            return await self.answer(question, asyncio.get_running_loop().time() + seconds)
        try:
            return await self._hub.ask(self._node, node, question, timeout_seconds=seconds)
        except Unreachable, NoAnswer:
            return None

    async def answer(self, question: WhatDigest | WhatPrints | WhatRow, until: float) -> Body:
        """Answer a scrub's request from this node's replica. ``until`` is the deadline, on the event loop's clock."""
        if isinstance(question, WhatDigest):
            return await self._digests.digest(question, until)
        if isinstance(question, WhatPrints):
            return await self._digests.prints(question)
        return await self._digests.row(question, until)
