"""Time to live: a partition's leader sweeps its items in slices, and deletes the expired ones through the log (shell).

Source: DynamoDB's developer guide, "Using time to live (TTL) in DynamoDB".

A *sweep* is one pass over a partition, and a *slice* is the batch of items that it reads at a time.
"""

import asyncio
import math
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass

import apsw
import msgspec

from cluster.config.topology import key_hash
from cluster.contract.messages import WriteItem
from cluster.contract.store import Item, ItemKey, Table, WriteRequest
from cluster.model.attributes import key_of, key_part
from cluster.replica.buckets import write_units
from cluster.replica.group import HostedGroup
from cluster.replica.host import Host
from cluster.storage.table import CorruptItem, TableDamaged

SLICE_ITEMS = 100
SLICE_SECONDS = 0.05
REST_SECONDS = 1.0
WRITE_SECONDS = 2.0
WRITE_SHARE = 0.25
"""Deletions use at most this share of a partition's write units."""
FIVE_YEARS_SECONDS = 5 * 365.25 * 86_400


def expires_at(item: Item, attribute: str, at: float) -> float:
    """Return an item's expiry time in UTC seconds, or infinity if it does not expire.

    An item does not expire if the attribute is missing, is not a number, or is more than five years before ``at``.
    """
    expiry = float(item.get(attribute, {}).get("N", math.inf))
    return expiry if expiry >= at - FIVE_YEARS_SECONDS else math.inf


def _deletion(table: Table, item: Item, attribute: str) -> WriteRequest:
    """Return a conditional delete that fails if the expiry has changed since ``item`` was read."""
    parameters = {
        "Key": key_part(table, item),
        "ConditionExpression": "#expiry = :seen",
        "ExpressionAttributeNames": {"#expiry": attribute},
        "ExpressionAttributeValues": {":seen": item[attribute]},
    }
    return WriteRequest(operation="DeleteItem", parameters=parameters, shows=False)


@dataclass(slots=True)
class _Sweep:
    """The progress of one pass over a partition."""

    state_at_start: tuple[int, int] | None = None
    """The table's version and the applied LSN when the pass began."""
    after: ItemKey | None = None
    """The last key examined; None between passes."""
    earliest_expiry: float = math.inf
    """The earliest expiry that the pass has seen, in UTC seconds."""
    rests_until: float = -math.inf
    """When the next slice may be read, on the event loop's clock."""


class Expiry:
    """Deletes the expired items of one storage node.

    It sets no timer unless a table has a time to live. ``resting`` returns True while the node is paused.
    """

    def __init__(self, node: Host, groups: Mapping[str, HostedGroup], resting: Callable[[], bool]) -> None:
        self._node, self._groups, self._is_paused = node, groups, resting
        self._has_ttl_tables = asyncio.Event()

    def take_routes(self, tables: Iterable[Table]) -> None:
        """Start or stop sweeping, depending on whether any of the current tables has a time to live."""
        if any(table.ttl_attribute for table in tables):
            self._has_ttl_tables.set()
        else:
            self._has_ttl_tables.clear()

    async def run(self) -> None:
        """Give each partition that this node leads one slice in turn, until cancelled."""
        sweeps: dict[HostedGroup, _Sweep] = {}
        while await self._has_ttl_tables.wait():
            sweeps = {
                group: sweeps.get(group, _Sweep())
                for group in self._groups.values()
                if group.table.ttl_attribute and group.serves()
            }
            for group, sweep in sweeps.items():
                if (attribute := group.table.ttl_attribute) and self._is_due(group, sweep):
                    await self._sweep_slice(group, sweep, attribute)
                    await asyncio.sleep(SLICE_SECONDS)
            await asyncio.sleep(SLICE_SECONDS if any(sweep.after for sweep in sweeps.values()) else REST_SECONDS)

    def _is_due(self, group: HostedGroup, sweep: _Sweep) -> bool:
        if self._is_paused() or not group.serves() or asyncio.get_running_loop().time() < sweep.rests_until:
            return False
        # Continue a pass. Start a new one only if the partition has changed or an item has expired since the last.
        return (
            bool(sweep.after)
            or sweep.state_at_start != _state(group)
            or sweep.earliest_expiry < self._node.wall_clock()
        )

    async def _sweep_slice(self, group: HostedGroup, sweep: _Sweep, attribute: str) -> None:
        now = asyncio.get_running_loop().time()
        try:
            writes = self._expired(group, sweep, attribute, now)
        except CorruptItem as error:
            self._node.scrub.met(group.name, error)  # starts the repair of the damaged row
            sweep.rests_until = now + REST_SECONDS
        except TableDamaged as error:
            self._node.condemn(str(error))  # the node restarts with a new item table
        except apsw.Error:  # a read first flushes pending changes, which can fail
            sweep.rests_until = now + REST_SECONDS
        else:
            # The next pass repeats a deletion that is refused.
            await asyncio.gather(*(group.answer(write, now + WRITE_SECONDS) for write in writes))

    def _expired(self, group: HostedGroup, sweep: _Sweep, attribute: str, now: float) -> list[WriteItem]:
        """Advance ``sweep`` by one slice, and return the deletions."""
        position = key_hash(sweep.after.partition_key) if sweep.after else 0
        page = self._node.items.page(group.name, hash_=position, after=sweep.after, limit=SLICE_ITEMS)
        if sweep.after is None:
            sweep.state_at_start, sweep.earliest_expiry = _state(group), math.inf
        table, at, cost_seconds = group.table, self._node.wall_clock(), 0.0
        writes = []
        for body in page.bodies:
            item = msgspec.msgpack.decode(body)
            sweep.after = key_of(table, key_part(table, item))
            expiry = expires_at(item, attribute, at)
            sweep.earliest_expiry = min(sweep.earliest_expiry, expiry)
            if expiry < at:
                writes.append(WriteItem(group.name, sweep.after, _deletion(table, item, attribute)))
                # Each deletion lengthens the rest after this slice, which keeps deletions within WRITE_SHARE.
                cost_seconds += write_units(len(body)) / (WRITE_SHARE * table.write_units_per_partition)
                if cost_seconds >= REST_SECONDS:
                    break
        else:
            # The whole slice was examined. If it was the last one, end the pass and rest.
            if not page.more:
                sweep.after, cost_seconds = None, REST_SECONDS
        sweep.rests_until = now + cost_seconds
        return writes


def _state(group: HostedGroup) -> tuple[int, int]:
    return group.table.version, group.replica.applied_lsn
