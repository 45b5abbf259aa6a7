"""Build the DynamoDB request for each scheduled probe, together with the check of its response (pure).

Each run of a cell has a tick number, which selects the partition key and the test item to use. A read is checked
against the history of this canary host's writes (:mod:`canary.dynamodb.history`).

There are three kinds of test item. ``MAIN`` is permanent. ``BRIEF`` is written and deleted in turn, to test deletes.
``PEER`` is the main item of a host in another zone, and is only read.
"""

from collections.abc import Callable, Sequence

import msgspec

from canary.config.tables import Table
from canary.dynamodb import requests, responses
from canary.dynamodb.history import ReadBaseline, WriteHistory, WrongResponse
from canary.dynamodb.items import BadItem, ItemKey
from canary.dynamodb.requests import UnsignedRequest
from canary.dynamodb.rotation import (
    SINGLE_ITEM_OPERATIONS,
    ItemKind,
    is_delete_cycle,
    item_kind,
    item_prefix,
    key_index,
    peer,
)
from canary.schedule.plan import Cell, Host, PartitionKey
from fivenines_core.wire.categories import OperationClass

BATCH_KEYS = 4


class PendingOperation(msgspec.Struct, frozen=True):
    """A DynamoDB request, with the callbacks that handle its result.

    ``check`` takes a successful response's body and arrival time. It returns what is wrong with the response, or raises
    :class:`~canary.dynamodb.items.BadItem`. ``on_end`` is always called, with a success flag and the time.
    ``one_partition`` means that the request touches only the partition of ``key``.
    """

    request: UnsignedRequest
    key: PartitionKey
    check: Callable[[bytes, float], WrongResponse | None]
    on_end: Callable[[bool, float], None]
    one_partition: bool


class ProbeTurn(msgspec.Struct, frozen=True):
    """The inputs for building one request: tick number, available keys, monotonic time ``at`` and wall clock.

    ``key`` overrides the key that the tick would select.
    """

    number: int
    keys: Sequence[PartitionKey]
    at: float
    wall_ms: int
    key: PartitionKey | None = None


def _ignore_end(_good: bool, _at: float) -> None:
    """Do nothing, since the end of a read does not change the history."""


class OperationBuilder:
    """Builds one host's requests to one table."""

    def __init__(self, table: Table, host: Host, all_hosts: Sequence[Host], history: WriteHistory) -> None:
        self._table, self._region = table.name, table.region
        self._host = host
        self._all_hosts = tuple(all_hosts)
        self._history = history
        self._prefixes: dict[int, str] = {}
        """The sort key prefixes of this host's items, by cell index."""
        self._builders: dict[OperationClass, Callable[[Cell, PartitionKey, ProbeTurn], PendingOperation]] = {
            OperationClass.WRITE: self._write,
            OperationClass.STRONG_READ: self._read,
            OperationClass.EVENTUAL_READ: self._read,
            OperationClass.QUERY: self._query,
            OperationClass.TRANSACTION: self._transaction,
            OperationClass.BATCH: self._batch,
            OperationClass.CONTROL: self._control,
        }

    def build(self, cell: Cell, turn: ProbeTurn) -> PendingOperation:
        """Return the cell's operation for this turn. A write is pending from now on."""
        key = turn.key or turn.keys[key_index(turn.number, cell.index, self._host.rank, len(turn.keys))]
        return self._builders[cell.operation](cell, key, turn)

    def _item_kind(self, cell: Cell, turn: ProbeTurn) -> ItemKind:
        """Return the kind of item for this turn. A probe that repeats a given key always uses the main item."""
        return ItemKind.MAIN if turn.key else item_kind(cell.operation, turn.number, len(turn.keys))

    def _prefix(self, cell: Cell, host: Host | None = None) -> str:
        """Return the sort key prefix of the cell's items that ``host`` writes, by default this host's cached one.

        An item's sort key is this prefix and the name of its kind, as in ``…/standard/pooled/main``.
        """
        if host is not None:
            return item_prefix(self._region, host.name, cell.check, cell.connection)
        known = self._prefixes.get(cell.index)
        if known is None:
            known = self._prefixes[cell.index] = self._prefix(cell, self._host)
        return known

    def _write(self, cell: Cell, key: PartitionKey, turn: ProbeTurn) -> PendingOperation:
        kind = self._item_kind(cell, turn)
        brief = kind is ItemKind.BRIEF
        deletes = brief and is_delete_cycle(turn.number, len(turn.keys))
        return self.write_item((key.pk, self._prefix(cell) + kind), key, turn, brief=brief, deletes=deletes)

    def write_item(
        self, item: ItemKey, key: PartitionKey, turn: ProbeTurn, *, brief: bool = False, deletes: bool = False
    ) -> PendingOperation:
        """Build a PutItem or DeleteItem for one of this host's items."""
        history = self._history
        value = history.begin_write(item, at=turn.at, written_ms=turn.wall_ms, brief=brief, deletes=deletes)
        request = requests.delete(self._table, item) if deletes else requests.put(self._table, item, value)

        def ended(good: bool, at: float) -> None:
            history.end_write(item, version=value.version, acknowledged=good, at=at)

        return PendingOperation(request, key, _check_json_object, ended, one_partition=True)

    def _read(self, cell: Cell, key: PartitionKey, turn: ProbeTurn) -> PendingOperation:
        kind = self._item_kind(cell, turn)
        # A peer's item is stored as that host's main item. Without another zone, this host reads its own instead.
        peer_host = peer(self._all_hosts, self._host, turn.number, len(turn.keys)) if kind is ItemKind.PEER else None
        stored_kind = ItemKind.BRIEF if kind is ItemKind.BRIEF else ItemKind.MAIN
        item = (key.pk, self._prefix(cell, peer_host) + stored_kind)
        strong = cell.operation is OperationClass.STRONG_READ
        return self.read_item(item, key, turn, strong=strong, own=peer_host is None)

    def read_item(
        self, item: ItemKey, key: PartitionKey, turn: ProbeTurn, *, strong: bool, own: bool = True
    ) -> PendingOperation:
        """Build a GetItem for an item of this host or of a host in another zone."""
        history, baseline = self._history, self._history.begin_read(item, turn.at)

        def check(body: bytes, at: float) -> WrongResponse | None:
            return history.end_read(item, baseline, responses.parse_get_item(body, item), strong=strong, at=at, own=own)

        return PendingOperation(
            requests.get(self._table, item, strong=strong), key, check, _ignore_end, one_partition=True
        )

    def _query(self, cell: Cell, key: PartitionKey, turn: ProbeTurn) -> PendingOperation:
        prefix = self._prefix(cell)
        expected = {
            prefix + name: self._read_baseline((key.pk, prefix + name), turn)
            for name in (ItemKind.BRIEF, ItemKind.MAIN)
        }

        def check(body: bytes, at: float) -> WrongResponse | None:
            items, last_key = responses.parse_query(body, key.pk, prefix)
            for sort_key, baseline in expected.items():
                # An item beyond the end of this page is not missing.
                if last_key is None or sort_key <= last_key:
                    got = items.get(sort_key)
                    wrong = self._history.end_read((key.pk, sort_key), baseline, got, strong=True, at=at)
                    if wrong is not None:
                        return wrong
            return None

        return PendingOperation(
            requests.query(self._table, key.pk, prefix), key, check, _ignore_end, one_partition=True
        )

    def _batch(self, cell: Cell, key: PartitionKey, turn: ProbeTurn) -> PendingOperation:
        first = turn.keys.index(key) if key in turn.keys else 0
        chosen = [turn.keys[(first + i) % len(turn.keys)] for i in range(min(BATCH_KEYS, len(turn.keys)))]
        items = tuple((chosen_key.pk, self._prefix(cell) + ItemKind.MAIN) for chosen_key in chosen)
        baselines = {item: self._read_baseline(item, turn) for item in items}

        def check(body: bytes, at: float) -> WrongResponse | None:
            for item, got in responses.parse_batch_get(body, self._table, items).items():
                wrong = self._history.end_read(item, baselines[item], got, strong=True, at=at)
                if wrong is not None:
                    return wrong
            return None

        return PendingOperation(requests.batch_get(self._table, items), key, check, _ignore_end, one_partition=False)

    def _transaction(self, cell: Cell, key: PartitionKey, turn: ProbeTurn) -> PendingOperation:
        """Build a transaction that writes or reads two items, which lie in different partitions if possible."""
        first = turn.keys.index(key) if key in turn.keys else 0
        other = turn.keys[(first + 1) % len(turn.keys)]
        pair = f"{self._prefix(cell)}pair/{key.pk}+{other.pk}/"
        items = ((key.pk, pair + "a"), (other.pk, pair + "b"))
        # Switch between writing and reading after each full pass over the keys, so that every two items that one pass
        # writes are read by the next.
        reads = turn.number // len(turn.keys) % 2 == 1
        return self._transact_get(items, key, turn) if reads else self._transact_write(items, key, turn)

    def _transact_write(self, items: tuple[ItemKey, ...], key: PartitionKey, turn: ProbeTurn) -> PendingOperation:
        history = self._history
        value = history.begin_write(*items, at=turn.at, written_ms=turn.wall_ms)

        def ended(good: bool, at: float) -> None:
            history.end_write(*items, version=value.version, acknowledged=good, at=at)

        request = requests.transact_write(self._table, [(item, value) for item in items])
        return PendingOperation(request, key, _check_json_object, ended, one_partition=False)

    def _transact_get(self, items: tuple[ItemKey, ...], key: PartitionKey, turn: ProbeTurn) -> PendingOperation:
        baselines = [self._read_baseline(item, turn) for item in items]

        def check(body: bytes, at: float) -> WrongResponse | None:
            for item, baseline, got in zip(items, baselines, responses.parse_transact_get(body, items), strict=True):
                wrong = self._history.end_read(item, baseline, got, strong=True, at=at)
                if wrong is not None:
                    return wrong
            return None

        return PendingOperation(requests.transact_get(self._table, items), key, check, _ignore_end, one_partition=False)

    def _control(self, cell: Cell, key: PartitionKey, turn: ProbeTurn) -> PendingOperation:
        """Build a DescribeTable for two turns out of three, and a ListTables for the third."""
        lists = (turn.number + cell.index) % 3 == 2

        def check(body: bytes, _at: float) -> WrongResponse | None:
            if lists:
                responses.check_list_tables(body)
            else:
                responses.check_describe_table(body, self._table)
            return None

        request = requests.list_tables() if lists else requests.describe_table(self._table)
        return PendingOperation(request, key, check, _ignore_end, one_partition=False)

    def _read_baseline(self, item: ItemKey, turn: ProbeTurn) -> ReadBaseline:
        return self._history.begin_read(item, turn.at)


def _check_json_object(body: bytes, _at: float) -> WrongResponse | None:
    responses.parse_object(body)
    return None


def check_content(operation: PendingOperation, body: bytes, at: float) -> WrongResponse | None:
    """Check the body of a successful response. Return what is wrong with it, or None."""
    try:
        return operation.check(body, at)
    except BadItem as bad:
        return WrongResponse(bad.reason, str(bad))


KEYED = SINGLE_ITEM_OPERATIONS | {OperationClass.QUERY}
"""Operations on a single partition. Only these get extra probes of the same key after a failure."""
