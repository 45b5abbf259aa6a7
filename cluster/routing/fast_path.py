"""Send a single-item request straight to the expected replica, with a callback instead of a task (shell).

Nearly all such requests take this path. The callback ``then`` gets the result, an error, or None. After None the caller
falls back to :mod:`cluster.routing.router`, which searches for the leader or tries another replica.
"""

from collections.abc import Callable, Mapping

import msgspec

from cluster.config.topology import key_hash
from cluster.contract.messages import ItemIs, NotLeader, Overwrite, ReadItem, Refused, Written
from cluster.contract.store import ErrorKind, Item, ItemKey, Partition, ReadAnswer, StoreError, Table, Via
from cluster.control import catalogue
from cluster.routing.leader_search import Suspects
from cluster.transport.hub import Hub, NoAnswer, Outcome, Unreachable

EVENTUAL_SECONDS = 0.25
"""The time to wait for one replica in an eventual read, as long as there is another to ask."""
_decode = msgspec.msgpack.Decoder(dict).decode
_encode = msgspec.msgpack.Encoder().encode


class FastPath:
    """The fast path of the router ``name``.

    It shares the router's ``leaders`` (by group) and ``suspects`` (nodes that recently failed to respond). ``patience``
    is the request timeout in seconds.
    """

    def __init__(
        self,
        name: str,
        *,
        hub: Hub,
        zone_of: Mapping[str, str],
        leaders: Mapping[str, str],
        suspects: Suspects,
        patience: float,
    ) -> None:
        self._name, self._hub, self._zone_of, self._zone = name, hub, zone_of, zone_of[name]
        self._leaders, self._suspects, self._timeout_seconds = leaders, suspects, patience
        self._vias: dict[tuple[str, str], Via] = {}

    def read(
        self, table: Table, key: ItemKey, *, strong: bool, then: Callable[[ReadAnswer | StoreError | None], None]
    ) -> None:
        """Read one item from the leader if ``strong``, and otherwise from the replica in this zone."""
        position = key_hash(key.partition_key)
        partition = catalogue.partition_of(table, position)
        group = catalogue.group_of(table, partition)
        node = self._trusted(self._leaders.get(group) if strong else self._local_replica(partition), partition)
        if node is None:
            then(None)
            return

        def on_outcome(outcome: Outcome) -> None:
            if type(outcome) is ItemIs:
                self._suspects.clear(node)
                item = None if outcome.body is None else _decode(outcome.body)
                then(ReadAnswer(item=item, via=self._via(node, partition)))
            elif isinstance(outcome, Refused) and outcome.kind != ErrorKind.THROTTLED:
                then(None)
            else:
                error = self._error_for(node, partition, outcome)
                # A refusal here is throttling, which is final. After other errors an eventual read tries elsewhere.
                then(error if strong or isinstance(outcome, Refused) else None)

        patience = self._timeout_seconds if strong else EVENTUAL_SECONDS
        request = ReadItem(group, key, strong, position)
        self._hub.ask_then(self._name, node, request, on_outcome, timeout_seconds=patience)

    def put(self, table: Table, key: ItemKey, item: Item, *, then: Callable[[Via | StoreError | None], None]) -> None:
        """Write ``item`` unconditionally. ``then`` gets None only if the write certainly did not happen."""
        position = key_hash(key.partition_key)
        partition = catalogue.partition_of(table, position)
        group = catalogue.group_of(table, partition)
        node = self._trusted(self._leaders.get(group), partition)
        if node is None:
            then(None)
            return

        def on_outcome(outcome: Outcome) -> None:
            if type(outcome) is Written:
                self._suspects.clear(node)
                then(self._via(node, partition))
            else:
                then(self._error_for(node, partition, outcome))

        request = Overwrite(group, key, position, _encode(item))
        self._hub.ask_then(self._name, node, request, on_outcome, timeout_seconds=self._timeout_seconds)

    def _trusted(self, node: str | None, partition: Partition) -> str | None:
        """Return the node, or None if it does not host the partition or has recently failed to answer."""
        if node is None or node not in partition.replicas:
            return None
        # There are usually no suspects, and testing for that first saves reading the clock.
        return None if self._suspects.until and self._suspects.suspected(node, self._hub.time()) else node

    def _local_replica(self, partition: Partition) -> str | None:
        """Return the replica in the router's zone."""
        return next((node for node in partition.replicas if self._zone_of.get(node) == self._zone), None)

    def _via(self, node: str, partition: Partition) -> Via:
        """Return the cached record of which node and partition served a request."""
        via = self._vias.get((node, partition.id))
        if via is None:
            via = self._vias[node, partition.id] = Via(node=node, partition=partition.id)
        return via

    def _error_for(self, node: str, partition: Partition, outcome: Outcome) -> StoreError | None:
        """Return the error for the customer, or None if the node did nothing and another may be tried."""
        via = self._via(node, partition)
        if isinstance(outcome, Refused):
            return StoreError(outcome.kind, outcome.message, via=via)
        if isinstance(outcome, NotLeader):
            return None
        self._suspects.add(node, self._hub.time())
        if isinstance(outcome, Unreachable):
            if not outcome.sent:
                return None
            return StoreError(ErrorKind.UNREACHABLE, f"{node} went down during the request", via=via)
        if isinstance(outcome, NoAnswer):
            return StoreError(ErrorKind.TIMEOUT, f"{node} did not answer in time", via=via)
        return StoreError(ErrorKind.INTERNAL, f"unexpected {type(outcome).__name__}", via=via)
