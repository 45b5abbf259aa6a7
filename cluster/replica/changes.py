"""How a customer's write, plain or transactional, becomes changes in the log (pure)."""

from cluster.contract.store import ItemKey
from cluster.storage.records import Change


def changes_for(position: int, key: ItemKey, image: bytes | None, at: float) -> tuple[Change, ...]:
    """The changes that make ``image`` the item (None: delete it). ``at``: the leader's UTC seconds."""
    return (Change(position, key.partition_key, key.sort_key, image, at),)
