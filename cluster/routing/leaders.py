"""Send a request to a partition's leader, and search for the leader if it has changed (shell)."""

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
    """A response, with the node and partition that it came from."""

    body: Body
    via: Via


class Leaders:
    """The client through which the component ``name`` reaches leaders.

    ``patience`` is the request timeout in seconds. ``heard`` is called with every response from a leader.
    """

    def __init__(
        self, name: str, *, hub: Hub, patience: float, heard: Callable[[Table, Body], None] = lambda _table, _body: None
    ) -> None:
        self._name, self._hub, self._timeout_seconds, self._on_response = name, hub, patience, heard
        self.known: dict[str, str] = {}
        """By group: the node that last answered as its leader."""
        self.suspects = Suspects()

    async def ask(self, table: Table, partition: Partition, request: ItemRequest | SplitRequest) -> Answered:
        """Return the leader's response, or raise :class:`StoreError`. A request that may have run is never resent."""
        started = self._hub.time()
        presumed = self.known.get(request.group)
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
                answer = await self.ask_node(
                    node, partition, request, started + self._timeout_seconds - self._hub.time()
                )
            except NotAsked:
                search = search or self._search(partition, presumed, started, asked=presumed)
                continue
            if not isinstance(answer.body, NotLeader):
                self.known[request.group] = node
                self._on_response(table, answer.body)
                return answer
            search = search or self._search(partition, presumed, started, asked=presumed)
            search.not_leader(node, answer.body.leader)
        via = Via(node=search.to_blame(), partition=partition.id)
        raise StoreError(ErrorKind.NO_LEADER, "no leader answers for the partition", via=via)

    def _search(self, partition: Partition, presumed: str | None, at: float, *, asked: str | None = None) -> Search:
        """Start a search for a request that arrived at ``at``. ``asked`` is a node that was already tried."""
        search = Search(
            for_leader(partition, presumed, self.suspects, at),
            at + self._timeout_seconds * SEARCH_SHARE,
            [presumed] if presumed else [],
        )
        if asked is not None:
            search.tried.add(asked)
        return search

    async def ask_node(
        self, node: str, partition: Partition, request: ItemRequest | SplitRequest, patience: float
    ) -> Answered:
        """Send the request to one node, and wait up to ``patience`` seconds for its response.

        Raises NotAsked or PartitionSplit if the request certainly did not run, and a plain StoreError if it may have.
        """
        via = Via(node=node, partition=partition.id)
        try:
            body = await self._hub.ask(self._name, node, request, timeout_seconds=max(patience, 0.001))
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
    """The request never reached the node, so it is safe to try another."""


def refuse(answer: Answered) -> NoReturn:
    """Raise the :class:`StoreError` of an answer that was not the expected one."""
    if isinstance(answer.body, Refused):
        raise StoreError(answer.body.kind, answer.body.message, via=answer.via)
    raise StoreError(ErrorKind.INTERNAL, f"unexpected {type(answer.body).__name__}", via=answer.via)


def item_in(body: bytes | None) -> Item | None:
    """Decode a stored item."""
    return None if body is None else msgspec.msgpack.decode(body, type=dict)
