"""A request router that enforces tables' throughput limits: it admits a request, routes it, and charges it (shell).

A :class:`Meter` charges capacity units to the token buckets of a table and its indexes.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any

from msgspec.structs import replace

from cluster.admission.admitter import Admitter
from cluster.admission.meter import Meter
from cluster.contract.admission import Throttled
from cluster.contract.store import (
    Action,
    Bounds,
    ConditionFailed,
    ErrorKind,
    Index,
    IndexRange,
    Item,
    ItemKey,
    RangeAnswer,
    ReadAnswer,
    StoreError,
    Table,
    TransactionAnswer,
    Via,
    WriteAnswer,
    WriteRequest,
)
from cluster.contract.transactions import THROTTLED, TransactionCancelled
from cluster.replica.buckets import write_units
from cluster.routing.router import RouterBack

type _Read = ReadAnswer | StoreError | None
type _Put = Via | StoreError | None
DEPOSIT = 0.5
"""The units held while a request is in flight, since its cost is known only afterwards. No request costs less."""
TRANSACTION = 2
"""The factor by which an item costs more in a transaction, which reads or writes it twice."""


class AdmittingRouter(RouterBack):
    """Implements :class:`cluster.contract.store.Store`. A request that the store fails or throttles costs nothing."""

    def __init__(self, name: str, *, servers: Sequence[str], **routing: Any) -> None:
        super().__init__(name, **routing)
        self._admitter = Admitter(name, config=self._config, hub=self._hub, servers=servers)

    @contextmanager
    def _admitted(self, *meters: Meter) -> Iterator[None]:
        """Admit a request on all meters or on none, and hold its deposit. Raise a partition's throttle as Throttled."""
        for meter in meters:
            if (refusal := self._admitter.refusal(meter)) is not None:
                raise refusal
        for meter in meters:
            meter.take(DEPOSIT)
        try:
            yield
        except StoreError as error:
            if error.kind is ErrorKind.THROTTLED:
                raise Throttled(meters[0].table.name, meters[0].access, index=meters[0].index, via=error.via) from error
            raise
        except TransactionCancelled as cancelled:
            # A cancelled transaction still costs units, unless it was throttled. The items' sizes are not known here,
            # so each is charged as the smallest.
            if THROTTLED not in cancelled.reasons:
                for meter in meters:
                    meter.take(TRANSACTION)
            raise
        finally:
            for meter in meters:
                meter.take(-DEPOSIT)

    def begin_read(self, table: Table, key: ItemKey, *, strong: bool, then: Callable[[_Read], None]) -> None:
        """Start to read one item without an asyncio task, and call ``then`` with the result."""
        meter = self._admitter.meter(table, "Read")
        if not meter.allowances:
            RouterBack.begin_read(self, table, key, strong=strong, then=then)
        elif self._try_admit(meter, then):

            def charged(answer: _Read) -> None:
                meter.take(-DEPOSIT)
                if isinstance(answer, ReadAnswer):
                    meter.read([answer.item or {}], strong=strong)
                then(answer)

            RouterBack.begin_read(self, table, key, strong=strong, then=charged)

    def begin_put(self, table: Table, key: ItemKey, item: Item, *, then: Callable[[_Put], None]) -> None:
        """Start a put without an asyncio task, and call ``then`` with the result."""
        meter = self._admitter.meter(table, "Write")
        if not meter.allowances:
            RouterBack.begin_put(self, table, key, item, then=then)
        elif meter.exact and table.indexes:
            # The cost of index entries depends on the replaced item, which this path does not see. None tells the
            # caller to use ``write`` instead.
            then(None)
        elif self._try_admit(meter, then):

            def charged(answer: _Put) -> None:
                meter.take(-DEPOSIT)
                if isinstance(answer, Via):
                    meter.wrote(None, item)
                then(answer)

            RouterBack.begin_put(self, table, key, item, then=charged)

    def _try_admit(self, meter: Meter, refuse: Callable[[StoreError], None]) -> bool:
        """Take the deposit and return True, or call ``refuse`` with the throttle and return False."""
        if (refusal := self._admitter.refusal(meter)) is not None:
            # A throttled request still counts as a hit in the table cache, which may refresh its entry.
            self._tables.hit(meter.table.name)
            refuse(refusal)
            return False
        meter.take(DEPOSIT)
        return True

    async def read(self, table: Table, key: ItemKey, *, strong: bool) -> ReadAnswer:
        """Read one item."""
        with self._admitted(meter := self._admitter.meter(table, "Read")):
            answer = await super().read(table, key, strong=strong)
        meter.read([answer.item or {}], strong=strong)
        return answer

    async def range(
        self, table: Table, partition_key: bytes, bounds: Bounds, *, strong: bool, **page: Any
    ) -> RangeAnswer:
        """Read items of one partition key."""
        with self._admitted(meter := self._admitter.meter(table, "Read")):
            answer = await super().range(table, partition_key, bounds, strong=strong, **page)
        meter.read(answer.items, strong=strong)
        return answer

    async def scan(self, table: Table, *, strong: bool, **page: Any) -> RangeAnswer:
        """Read a page of the table, in the order of the hashes of its partition keys."""
        with self._admitted(meter := self._admitter.meter(table, "Read")):
            answer = await super().scan(table, strong=strong, **page)
        meter.read(answer.items, strong=strong)
        return answer

    async def read_index(self, table: Table, index: Index, wanted: IndexRange) -> RangeAnswer:
        """Read items in the order of a secondary index."""
        with self._admitted(meter := self._admitter.meter(table, "Read", "" if index.local else index.name)):
            answer = await super().read_index(table, index, wanted)
        meter.read(answer.items, strong=wanted.strong)
        return answer

    async def write(self, table: Table, key: ItemKey, request: WriteRequest) -> WriteAnswer:
        """Write one item. A write whose condition fails costs units too."""
        with self._admitted(meter := self._admitter.meter(table, "Write")):
            try:
                answer = await super().write(table, key, _measurable(request, meter))
            except ConditionFailed as failed:
                meter.wrote(failed.item, failed.item)
                raise
        meter.wrote(answer.result.old, answer.result.new or request.parameters.get("Item"))
        return answer

    async def transact_write(self, actions: Sequence[Action], token: str, fingerprint: bytes) -> TransactionAnswer:
        """Write several items atomically.

        ``token`` is the ClientRequestToken, which makes a retry safe. Exceeding a table's limit raises Throttled, not
        TransactionCancelled: an earlier attempt with this token may have committed, so "cancelled" could be untrue.
        """
        meters = [self._admitter.meter(action.table, "Write") for action in actions]
        actions = [
            replace(action, request=_measurable(action.request, meter))
            for action, meter in zip(actions, meters, strict=True)
        ]
        with self._admitted(*meters):
            answer = await super().transact_write(actions, token, fingerprint)
        # The retry of a transaction that had already committed has no results, and is not charged again.
        for meter, size, result in zip(meters, answer.sizes, answer.results or (), strict=False):
            if meter.exact:
                meter.wrote(result.old, result.new, times=TRANSACTION)
            else:
                meter.take(TRANSACTION * write_units(size))
        return answer

    async def transact_read(self, items: Sequence[tuple[Table, ItemKey]]) -> list[ReadAnswer]:
        """Read the items as they all were at one moment."""
        meters = [self._admitter.meter(table, "Read") for table, _ in items]
        with self._admitted(*meters):
            answers = await super().transact_read(items)
        for meter, answer in zip(meters, answers, strict=True):
            meter.read([answer.item or {}], strong=True, times=TRANSACTION)
        return answers


def _measurable(request: WriteRequest, meter: Meter) -> WriteRequest:
    """Make the write return the old and the new item, if they are needed to charge it exactly."""
    return replace(request, shows=True) if meter.exact else request
