"""A router asks the one replica that should know, without a task: the way of nearly all requests for one item (shell).

What that replica cannot settle is left to :class:`cluster.routing.router.RouterBack`, which searches for the leader or asks another.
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
    """Of the router ``name``. ``leaders`` by group and ``suspects`` are the router's own, and kept by it. ``patience``: seconds."""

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
        self._leaders, self._suspects, self._patience = leaders, suspects, patience
        self._vias: dict[tuple[str, str], Via] = {}

    def read(
        self, table: Table, key: ItemKey, *, strong: bool, then: Callable[[ReadAnswer | StoreError | None], None]
    ) -> None:
        """One item, from its leader or (not ``strong``) from the own zone; ``then`` hears None when another has to be asked."""
        position = key_hash(key.partition_key)
        partition = catalogue.partition_of(table, position)
        group = catalogue.group_of(table, partition)
        node = self._trusted(self._leaders.get(group) if strong else self._near(partition), partition)
        if node is None:
            then(None)
            return

        def on_outcome(came: Outcome) -> None:
            if type(came) is ItemIs:
                self._suspects.clear(node)
                item = None if came.body is None else _decode(came.body)
                then(ReadAnswer(item=item, via=self._via(node, partition)))
            elif isinstance(came, Refused) and came.kind != ErrorKind.THROTTLED:
                then(None)
            else:
                trouble = self._trouble(node, partition, came)
                then(trouble if strong or isinstance(came, Refused) else None)

        patience = self._patience if strong else EVENTUAL_SECONDS
        question = ReadItem(group, key, strong, position)
        self._hub.ask_then(self._name, node, question, on_outcome, timeout_seconds=patience)

    def put(self, table: Table, key: ItemKey, item: Item, *, then: Callable[[Via | StoreError | None], None]) -> None:
        """Make ``item`` what is there; ``then`` hears None when that is certainly not done, and another has to be asked."""
        position = key_hash(key.partition_key)
        partition = catalogue.partition_of(table, position)
        group = catalogue.group_of(table, partition)
        node = self._trusted(self._leaders.get(group), partition)
        if node is None:
            then(None)
            return

        def on_outcome(came: Outcome) -> None:
            if type(came) is Written:
                self._suspects.clear(node)
                then(self._via(node, partition))
            else:
                then(self._trouble(node, partition, came))

        question = Overwrite(group, key, position, _encode(item))
        self._hub.ask_then(self._name, node, question, on_outcome, timeout_seconds=self._patience)

    def _trusted(self, node: str | None, partition: Partition) -> str | None:
        """The node, if it has the partition and has not failed to answer a moment ago."""
        if node is None or node not in partition.replicas:
            return None
        return None if self._suspects.until and self._suspects.suspected(node, self._hub.time()) else node

    def _near(self, partition: Partition) -> str | None:
        """The replica in the own zone."""
        return next((node for node in partition.replicas if self._zone_of.get(node) == self._zone), None)

    def _via(self, node: str, partition: Partition) -> Via:
        via = self._vias.get((node, partition.id))
        if via is None:
            via = self._vias[node, partition.id] = Via(node=node, partition=partition.id)
        return via

    def _trouble(self, node: str, partition: Partition, came: Outcome) -> StoreError | None:
        """Return the error for the customer, or None if the node did nothing and another may be tried."""
        via = self._via(node, partition)
        if isinstance(came, Refused):
            return StoreError(came.kind, came.message, via=via)
        if isinstance(came, NotLeader):
            return None
        self._suspects.add(node, self._hub.time())
        if isinstance(came, Unreachable):
            return (
                StoreError(ErrorKind.UNREACHABLE, f"{node} went down during the request", via=via)
                if came.sent
                else None
            )
        if isinstance(came, NoAnswer):
            return StoreError(ErrorKind.TIMEOUT, f"{node} did not answer in time", via=via)
        return StoreError(ErrorKind.INTERNAL, f"unexpected {type(came).__name__}", via=via)
