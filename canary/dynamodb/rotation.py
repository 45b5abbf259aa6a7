"""Choose the partition key, address and item of each probe of a table (pure).

Successive ticks rotate through the table's partition keys. One pass over all keys is a *round*.
"""

from collections.abc import Sequence
from enum import StrEnum

from canary.schedule.plan import Host
from fivenines_core.wire.categories import OperationClass

SINGLE_ITEM_OPERATIONS = frozenset({OperationClass.WRITE, OperationClass.STRONG_READ, OperationClass.EVENTUAL_READ})
"""Operations on one item."""
FRUITLESS_TRIES = 60


class ItemKind(StrEnum):
    """The test item that a read or write uses.

    ``MAIN`` is permanent. ``BRIEF`` is written and deleted in turn, to test deletes. ``PEER`` is the main item of a
    host in another zone, and is only read.
    """

    MAIN = "main"
    BRIEF = "brief"
    PEER = "peer"


def key_index(tick: int, cell: int, rank: int, key_count: int) -> int:
    """Return the index of the key to probe at ``tick``. It advances each tick, and is offset by cell and host."""
    return (tick + cell + rank) % key_count


def address_index(tick: int, cell: int, rank: int, key_count: int) -> int:
    """Return the index into the sorted addresses at ``tick``, to be taken modulo their number.

    It advances each tick, and once more after each round over the keys, so that every key meets every address.
    """
    return tick % key_count + tick // key_count + cell + rank


def item_kind(operation: OperationClass, tick: int, key_count: int) -> ItemKind:
    """Return the kind of item that a tick uses.

    In every cycle of four rounds, the last round uses the ``BRIEF`` item. In the second round, reads use a ``PEER``
    item. All other probes use the ``MAIN`` item.
    """
    turn = tick // key_count % 4
    if operation not in SINGLE_ITEM_OPERATIONS:
        return ItemKind.MAIN
    if turn == 3:
        return ItemKind.BRIEF
    return ItemKind.PEER if turn == 1 and operation is not OperationClass.WRITE else ItemKind.MAIN


def is_delete_cycle(tick: int, key_count: int) -> bool:
    """Return True in every other cycle of four rounds, in which brief items are deleted rather than written."""
    return tick // key_count // 4 % 2 == 1


def peer(all_hosts: Sequence[Host], own_host: Host, tick: int, key_count: int) -> Host | None:
    """Return the host in another zone whose item is read at this tick, in rotation, or None with only one zone."""
    others = [host for host in all_hosts if host.zone != own_host.zone]
    return others[(tick // key_count // 4 + own_host.rank) % len(others)] if others else None


def candidate_key(number: int) -> str:
    """Return the n-th partition key to try when looking for a key in every partition."""
    return f"canary-{number}"


def item_prefix(region: str, host: str, endpoint: str, connection: str) -> str:
    """Return the sort key prefix of a host's items for an endpoint and connection type, so each item has one writer."""
    return f"{region}/{host}/{endpoint}/{connection}/"


def should_keep_searching(partitions_found: int, *, fruitless: int, wanted: int | None) -> bool:
    """Return True if the search for a key in every partition should continue.

    ``fruitless`` is the number of keys tried since the last new partition. The search stops at ``wanted`` partitions or
    after 60 fruitless tries. ``wanted`` is None if a partition split has made the number unknown. The search then also
    requires six fruitless tries per partition found, which leaves a chance of about 1 in 400 of missing one.
    """
    if wanted is None:
        return fruitless < max(FRUITLESS_TRIES, 6 * partitions_found)
    return partitions_found < wanted and fruitless < FRUITLESS_TRIES
