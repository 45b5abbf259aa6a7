"""Asks a partition's leader, and searches for it when it has changed (shell)."""

import asyncio
from collections.abc import Callable
from typing import NamedTuple, NoReturn

import msgspec

from cluster.contract.messages import (
    Body,
    ItemRequest,
    NotLeader,
    Refused,
    SplitRequest,
)
from cluster.contract.store import (
    ErrorKind,
    Item,
    Partition,
    StoreError,
    Table,
    Via,
)
from cluster.routing.leader_search import (
    ROUND_PAUSE_SECONDS,
    SEARCH_SHARE,
    Search,
    Suspects,
    for_leader,
)
from cluster.routing.redirects import PartitionSplit
from cluster.transport.hub import Hub, NoAnswer, Unreachable


class Answered(NamedTuple):
    """An answer, and who gave it."""

    body: Body
    via: Via


class Leaders:
    """Of the component ``name``. ``patience``: seconds for one question; ``heard`` sees each leader's answer."""

    def __init__(
        self, name: str, *, hub: Hub, patience: float, heard: Callable[[Table, Body], None] = lambda _table, _body: None
    ) -> None:
        self._name, self._hub, self._patience, self._heard = name, hub, patience, heard
        self.known: dict[str, str] = {}
        """By group: the node that last answered as its leader."""
        self.suspects = Suspects()

    async def ask(self, table: Table, partition: Partition, question: ItemRequest | SplitRequest) -> Answered:
        """The leader's answer; raises :class:`StoreError`. A question that may have arrived is never asked again."""
        started = self._hub.time()
        presumed = self.known.get(question.group)
        search: Search | None = None
        if presumed is not None and presumed in partition.replicas and not self.suspects.suspected(presumed, started):
            node: str | None = presumed  # nearly every request ends here, and needs no search
        else:
            search, node = self._search(partition, presumed, started), None
        while True:
            if search is not None and (node := search.next_node()) is None:
                if not search.new_round(self._hub.time()):
                    break
                await asyncio.sleep(ROUND_PAUSE_SECONDS)
                continue
            assert node is not None
            try:
                answer = await self.ask_node(node, partition, question, started + self._patience - self._hub.time())
            except NotAsked:
                search = search or self._search(partition, presumed, started, asked=presumed)
                continue
            if not isinstance(answer.body, NotLeader):
                self.known[question.group] = node
                self._heard(table, answer.body)
                return answer
            search = search or self._search(partition, presumed, started, asked=presumed)
            search.not_leader(node, answer.body.leader)
        via = Via(node=search.to_blame(), partition=partition.id)
        raise StoreError(ErrorKind.NO_LEADER, "no leader answers for the partition", via=via)

    def _search(self, partition: Partition, presumed: str | None, at: float, *, asked: str | None = None) -> Search:
        """A search for the leader, for a request that came at ``at``; ``asked``: who was asked already."""
        search = Search(
            for_leader(partition, presumed, self.suspects, at),
            at + self._patience * SEARCH_SHARE,
            [presumed] if presumed else [],
        )
        if asked is not None:
            search.tried.add(asked)
        return search

    async def ask_node(
        self, node: str, partition: Partition, question: ItemRequest | SplitRequest, patience: float
    ) -> Answered:
        """Ask one node; raises NotAsked or PartitionSplit (certainly not done) or StoreError (perhaps done)."""
        via = Via(node=node, partition=partition.id)
        try:
            body = await self._hub.ask(self._name, node, question, timeout_seconds=max(patience, 0.001))
        except Unreachable as error:
            self.suspects.add(node, asyncio.get_running_loop().time())
            if not error.sent:
                raise NotAsked(ErrorKind.UNREACHABLE, f"{node} is unreachable", via=via) from None
            raise StoreError(ErrorKind.UNREACHABLE, f"{node} went down during the request", via=via) from None
        except NoAnswer:
            self.suspects.add(node, asyncio.get_running_loop().time())
            raise StoreError(ErrorKind.TIMEOUT, f"{node} did not answer in time", via=via) from None
        self.suspects.clear(node)
        if type(body) is NotLeader and body.successors:
            raise PartitionSplit(partition, body.successors, via)
        return Answered(body, via)


class NotAsked(StoreError):
    """The node could not be reached at all: another may be asked without harm."""


def refuse(answer: Answered) -> NoReturn:
    """Raise the :class:`StoreError` of an answer that was not the expected one."""
    if isinstance(answer.body, Refused):
        raise StoreError(answer.body.kind, answer.body.message, via=answer.via)
    raise StoreError(ErrorKind.INTERNAL, f"unexpected {type(answer.body).__name__}", via=answer.via)


def item_in(body: bytes | None) -> Item | None:
    """A stored item, decoded."""
    return None if body is None else msgspec.msgpack.decode(body, type=dict)
