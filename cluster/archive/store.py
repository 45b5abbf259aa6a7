"""The interface that the archive needs from an object store (pure)."""

from typing import Protocol

LIST_KEYS = 1000
"""The most keys in one page of a listing."""


class ArchiveUnavailable(Exception):
    """The object store does not answer, or refuses: try again later. The text says why."""


class ObjectStore(Protocol):
    """Immutable objects by name. Every method may raise :class:`ArchiveUnavailable`."""

    async def put_if_absent(self, key: str, data: bytes) -> bool:
        """Store ``data``, durably and with its checksum verified by the store; False when ``key`` is taken already."""
        ...

    async def get(self, key: str) -> bytes | None:
        """Return the object, or None if it does not exist."""
        ...

    async def list(self, prefix: str, after: str = "") -> tuple[str, ...]:
        """Return the first :data:`LIST_KEYS` names, in order, that begin with ``prefix`` and come after ``after``."""
        ...

    async def delete(self, key: str) -> None:
        """Delete an object if it exists. Only objects past their retention are deleted."""
        ...


async def names(store: ObjectStore, prefix: str, after: str = "") -> list[str]:
    """Return all names that begin with ``prefix`` and come after ``after``."""
    found: list[str] = []
    while part := await store.list(prefix, after):
        found += part
        after = part[-1]
    return found
