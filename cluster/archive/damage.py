"""The kinds of damage that an archived object can have (pure)."""

from typing import ClassVar


class Damage(Exception):
    """An archived object is damaged. ``key`` names the object and ``lsn`` the log entry, if they are known."""

    reason: ClassVar[str] = "damage"

    def __init__(self, message: str, *, key: str | None = None, lsn: int | None = None) -> None:
        super().__init__(message)
        self.message, self.key, self.lsn = message, key, lsn

    def __str__(self) -> str:
        """``<key>: <reason> at LSN n: what is wrong``."""
        place = f" at LSN {self.lsn}" if self.lsn is not None else ""
        return f"{self.key or 'object'}: {self.reason}{place}: {self.message}"


class Truncated(Damage):
    """The object ends too early."""

    reason = "truncated"


class ChecksumWrong(Damage):
    """Bytes have changed since the object was written."""

    reason = "checksum"


class Gap(Damage):
    """Log entries are missing, or an object does not have the LSN that its name says."""

    reason = "gap"


class ForeignGroup(Damage):
    """The object belongs to a different replication group from the one in its key."""

    reason = "foreign_group"


class ForeignEntry(Damage):
    """An entry changes an item whose key hashes outside this partition's range."""

    reason = "foreign_entry"


class Mismatch(Damage):
    """The archive and a replica hold different entries at one LSN, or a snapshot differs from the replayed log."""

    reason = "mismatch"


class ManifestWrong(Damage):
    """A manifest is missing, or does not describe its object."""

    reason = "manifest"
