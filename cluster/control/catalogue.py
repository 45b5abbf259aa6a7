"""The catalogue: an internal table with one item for each table's definition (pure).

It has one replication group, across all zones. Functions such as :func:`creation` build the writes to it, and its
leader runs them through :func:`evaluate`. The *ring* is the range of key hashes that a table's partitions divide. A
partition's *epoch* is the log position of its latest membership change.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

import msgspec

from cluster.config import ClusterConfig
from cluster.config.topology import RING_END, build, key_hash, zone_of
from cluster.contract.messages import MembersAre
from cluster.contract.store import (
    ConditionFailed,
    ErrorKind,
    InvalidWrite,
    Item,
    ItemKey,
    KeyAttribute,
    Partition,
    StoreError,
    Table,
    WriteRequest,
    WriteResult,
)
from cluster.control import global_tables, placement
from cluster.control.healing import FleetNode
from cluster.replication.membership import Member, Members, storage

NAME = "catalogue"
GROUP = f"{NAME}/0"
CREATE_SECONDS = 15.0
"""How long a router waits for a new table's leaders.

After that the table can be deleted, even if the router never reported back.
"""
UPDATE_SECONDS = 1.0
"""How long a table stays UPDATING. It equals the interval at which the catalogue is polled for changes."""
_ATTRIBUTE = "table"
_CREATING_SINCE = "creating_since"


def group_of(table: Table, partition: Partition) -> str:
    """Return the replication group of a partition."""
    return f"{table.id}/{partition.id}"


def members_of(partition: Partition) -> Members:
    """Return the members of a partition's replication group as the catalogue has them."""
    storage = (Member(node, zone_of(node)) for node in partition.replicas)
    return (*storage, *(Member(node, zone_of(node), log_only=True) for node in partition.log_replicas))


def catalogue_table(config: ClusterConfig) -> Table:
    """Return the table that holds the tables: one partition, on the first storage node of each zone."""
    partition = Partition("0", 0, RING_END, tuple(f"{zone}-node-1" for zone in config.zones))
    key = KeyAttribute("name", "S")
    return Table(name=NAME, id=NAME, hash_key=key, range_key=None, partitions=(partition,), created_at=0.0)


def item_key(table_name: str) -> ItemKey:
    """Return the key of a table's item in the catalogue."""
    return ItemKey(table_name.encode())


def partition_of(table: Table, position: int) -> Partition:
    """Return the partition that holds a position of the ring."""
    for partition in reversed(table.partitions):
        if partition.start <= position:
            return partition
    return table.partitions[0]


def locate(table: Table, partition_key: bytes) -> Partition:
    """Return the partition that holds a partition key."""
    return partition_of(table, key_hash(partition_key))


def creation(table: Table, partitions: int = 1) -> WriteRequest:
    """Return the write that adds a table. If it has no partitions yet, ``partitions`` is the number to create."""
    parameters = {_ATTRIBUTE: msgspec.to_builtins(table), "partitions": partitions}
    return WriteRequest(operation="CreateTable", parameters=parameters)


def completion(table: Table) -> WriteRequest:
    """Return the write that ends a table's creation: a CreateTable whose ``completed`` is the table's id."""
    return WriteRequest(operation="CreateTable", parameters={"completed": table.id})


def redefinition(expected: Table, changed: Table) -> WriteRequest:
    """Return the write that replaces a table on condition that it still equals ``expected``, members included.

    It is a CreateTable whose ``completed`` is None.
    """
    # The stored status is always ACTIVE (see ``table_at``), and ``before`` must equal what is stored.
    before = msgspec.structs.replace(expected, status="ACTIVE")
    after = msgspec.structs.replace(changed, status="ACTIVE", version=expected.version + 1)
    parameters = {"completed": None, "expected": msgspec.to_builtins(before), "changed": msgspec.to_builtins(after)}
    return WriteRequest(operation="CreateTable", parameters=parameters)


def deletion() -> WriteRequest:
    """Return the write that takes a table out of the catalogue."""
    return WriteRequest(operation="DeleteTable", parameters={})


def membership(group: str, report: MembersAre) -> WriteRequest:
    """Return the write that puts a group's members into its table's item."""
    parameters = {"group": group, "members": msgspec.to_builtins(report.members), "epoch": report.config_lsn}
    return WriteRequest(operation="ChangeMembers", parameters=parameters)


def with_members(table: Table, group: str, members: Members, epoch: int) -> Table:
    """Return ``table`` with new members for one group, unless it already has that epoch or a later one."""
    changed = tuple(
        msgspec.structs.replace(
            partition,
            replicas=storage(members),
            log_replicas=tuple(member.node for member in members if member.log_only),
            epoch=epoch,
            zones=_preferred_zones(partition, members),
        )
        if group_of(table, partition) == group and partition.epoch < epoch
        else partition
        for partition in table.hosted
    )
    # ``hosted`` lists the routed partitions first, then the unrouted ones of a split in progress.
    routed = len(table.partitions)
    return msgspec.structs.replace(table, partitions=changed[:routed], unrouted=changed[routed:])


def _preferred_zones(partition: Partition, members: Members) -> tuple[str, ...]:
    """Return the zones in order of preference for the leader.

    They follow the order of ``members``, so that a move of the leader is recorded. If a zone is missing or doubled, as
    happens during healing, the old order is kept.
    """
    before = partition.zones or tuple(zone_of(node) for node in partition.replicas)
    now = tuple(zone_of(node) for node in storage(members))
    return now if sorted(now) == sorted(before) else before


def evaluate(
    request: WriteRequest,
    table: Table,
    old: Item | None,
    *,
    fleet: Mapping[str, FleetNode],
    tables: Callable[[], Sequence[Table]],
    at: float,
) -> WriteResult:
    """Apply a creation, a deletion or a change to a table's item; raise :class:`StoreError` if it is not allowed.

    New partitions are placed on the nodes of ``fleet``, given the load of the existing ``tables``. ``table`` is the
    catalogue itself, and ``at`` is in UTC seconds.
    """
    if request.operation == "ChangeMembers":
        return _members_changed(request, old)
    # A redefinition and a completion both arrive as CreateTable, so their parameters tell them apart. A redefinition
    # has the key "completed" too, and must be tested first.
    if "expected" in request.parameters:
        return _redefined(request, old)
    if "completed" in request.parameters:
        if old is None or table_in(old).id != request.parameters["completed"]:
            raise StoreError(ErrorKind.NO_SUCH_TABLE, "no such table")
        # Dropping ``_CREATING_SINCE`` from the item ends the status CREATING.
        return WriteResult(old=old, new={_ATTRIBUTE: old[_ATTRIBUTE]})
    if request.operation == "CreateTable":
        if old is not None:
            raise StoreError(ErrorKind.TABLE_EXISTS, "Table already exists")
        new = {_ATTRIBUTE: msgspec.to_builtins(_placed(request, table, fleet, tables))}
        # Tables of the configuration come with their partitions, and no router waits for them.
        awaited = not request.parameters[_ATTRIBUTE]["partitions"]
        return WriteResult(old=None, new=new | {_CREATING_SINCE: at} if awaited else new)
    return _deleted(old, at)


def _deleted(old: Item | None, at: float) -> WriteResult:
    if old is None:
        raise StoreError(ErrorKind.NO_SUCH_TABLE, "no such table")
    table = table_at(old, at)
    if table.deletion_protection:
        raise InvalidWrite(
            "Resource cannot be deleted as it is currently protected against deletion. Disable deletion protection first."
        )
    require_active(table)
    return WriteResult(old=old, new=None)


def require_active(table: Table) -> None:
    """Raise TABLE_EXISTS for a table that is CREATING or UPDATING (DynamoDB's API reference, DeleteTable and UpdateTable)."""
    if table.status != "ACTIVE":
        doing = "created" if table.status == "CREATING" else "updated"
        raise StoreError(ErrorKind.TABLE_EXISTS, f"Table is being {doing}: {table.name}")


def _redefined(request: WriteRequest, old: Item | None) -> WriteResult:
    if old is None or table_in(old) != msgspec.convert(request.parameters["expected"], Table):
        raise ConditionFailed(old)
    return WriteResult(old=old, new=old | {_ATTRIBUTE: request.parameters["changed"]})


def _placed(
    request: WriteRequest, catalogue: Table, fleet: Mapping[str, FleetNode], tables: Callable[[], Sequence[Table]]
) -> Table:
    """Return the new table with its partitions on nodes."""
    new = msgspec.convert(request.parameters[_ATTRIBUTE], Table)
    if new.partitions:
        return new
    zones = [zone_of(node) for node in catalogue.partitions[0].replicas]
    partitions = placement.place(request.parameters["partitions"], zones, fleet, tables())
    if partitions is None:
        raise StoreError(ErrorKind.UNAVAILABLE, "fewer than three storage nodes are alive")
    return msgspec.structs.replace(new, partitions=partitions)


def _members_changed(request: WriteRequest, old: Item | None) -> WriteResult:
    if old is None:
        raise StoreError(ErrorKind.NO_SUCH_TABLE, "no such table")
    given = request.parameters
    members = msgspec.convert(given["members"], Members)
    changed = with_members(table_in(old), given["group"], members, given["epoch"])
    return WriteResult(old=old, new=old | {_ATTRIBUTE: msgspec.to_builtins(changed)})


def table_in(item: dict[str, Any]) -> Table:
    """Return the table in an item of the catalogue."""
    return msgspec.convert(item[_ATTRIBUTE], Table)


def table_at(item: Item, at: float) -> Table:
    """Return the table with its status at ``at`` (UTC seconds).

    The stored status is always ACTIVE. CREATING and UPDATING are derived from timestamps and expire, so a router that
    dies leaves no table stuck. A timestamp far in the future, from a skewed clock, also counts as expired.
    """
    table = table_in(item)
    if _CREATING_SINCE in item and abs(at - item[_CREATING_SINCE]) < CREATE_SECONDS:
        return msgspec.structs.replace(table, status="CREATING")
    if table.updated_at is not None and abs(at - table.updated_at) < UPDATE_SECONDS:
        return msgspec.structs.replace(table, status="UPDATING")
    return table


def missing(config: ClusterConfig, existing: Iterable[Table], *, at: float, nonce: str) -> list[Table]:
    """Return tables that the configuration wants from the start and the catalogue does not hold yet.

    Their partitions go to all nodes, also to those that are not up yet. ``nonce`` makes a table's id differ from that
    of an earlier table with the same name.
    """
    tables = list(existing)
    names = {table.name for table in tables}
    nodes = build(config, single=False).nodes  # their names and zones; where they listen does not matter here
    fleet = {node.name: FleetNode(node.zone, alive=True) for node in nodes}
    created: list[Table] = []
    for wanted in config.tables:
        if wanted.name in names or config.region not in config.regions_of(wanted):
            continue
        table = Table(
            name=wanted.name,
            id=f"{wanted.name}-{nonce}",
            hash_key=KeyAttribute("pk", "S"),
            range_key=KeyAttribute("sk", "S") if wanted.sort_key else None,
            partitions=placement.place(wanted.partitions, config.zones, fleet, [*tables, *created]) or (),
            created_at=at,
            replication=global_tables.configured(config, wanted.name),
            read_units_per_partition=wanted.read_units_per_partition,
            write_units_per_partition=wanted.write_units_per_partition,
        )
        created.append(table)
    return created
