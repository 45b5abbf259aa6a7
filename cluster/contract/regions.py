"""The requests between regions about the items of a global table (pure).

A *step* is one operation on one item. An eventually consistent table merges copies, and the last writer wins. A
strongly consistent (*strong*) table runs Paxos for each item, with :class:`Prepare` and :class:`Accept`.

Requests name a table and keys, never a partition: each region partitions the table by itself.
"""

import zlib
from collections.abc import Callable, Sequence
from typing import Protocol

import msgspec

from cluster.contract.store import ItemKey


class Version(msgspec.Struct, frozen=True, order=True, array_like=True):
    """A write's timestamp, with the region to break ties. In a strong table it also serves as a Paxos ballot."""

    microseconds: int = 0
    region: str = ""

    def successor(self, at: float, region: str) -> Version:
        """Return the version of a write at ``at`` (UTC seconds): higher than this one, even if the clock is behind."""
        return Version(max(int(at * 1e6), self.microseconds + 1), region)


class Stamp(msgspec.Struct, frozen=True, array_like=True):
    """An item's version and the checksum of its body.

    In a strong table, ``writes`` lists the ballots of the item's latest writes. An interrupted proposer looks for its
    own ballot there, so that it does not repeat a write that another proposer has finished for it.
    """

    version: Version = Version()
    checksum: int = 0
    writes: tuple[Version, ...] = ()


class Copy(msgspec.Struct, frozen=True, array_like=True):
    """An item with its stamp. Without a body it is a tombstone, or was never written."""

    stamp: Stamp = Stamp()
    body: bytes | None = None

    @classmethod
    def of(cls, version: Version, body: bytes | None, writes: tuple[Version, ...] = ()) -> Copy:
        """Return a copy of ``body``, stamped with ``version`` and its checksum."""
        return cls(Stamp(version, zlib.crc32(body or b""), writes), body)

    @property
    def version(self) -> Version:
        """The stamp's version."""
        return self.stamp.version

    @property
    def sound(self) -> bool:
        """True if the body is the one that the stamp was made for."""
        return self.stamp.checksum == zlib.crc32(self.body or b"")


class _Step(msgspec.Struct, frozen=True, tag=True, array_like=True):
    key: ItemKey


class Merge(_Step, frozen=True):
    """Store the copy if it is newer. With ``ships``, also send it to the other regions."""

    copy: Copy
    ships: bool = False


class Shipped(_Step, frozen=True):
    """Record that ``region`` has stored ``version``. The region that sent the copy runs this step on itself.

    The item leaves the sender's outbox for ``region``, unless it has changed since. In that case it stays, and counts
    as waiting since ``at``, when the confirmed copy was read for sending (UTC seconds).
    """

    region: str
    version: Version
    at: float


class Compare(_Step, frozen=True):
    """Return the version of the stored copy, and whether it matches its checksum."""


class Peek(_Step, frozen=True):
    """Return the stored copy and the accepted proposal."""


class Prepare(_Step, frozen=True):
    """As :class:`Peek`, and promise to accept no lower ballot."""

    ballot: Version


class Accept(_Step, frozen=True):
    """Accept a proposal; its version is the ballot."""

    copy: Copy


Step = Merge | Shipped | Compare | Peek | Prepare | Accept


class Result(msgspec.Struct, frozen=True, array_like=True):
    """The result of a step.

    ``ok`` is False if the copy in a Merge is damaged, if Compare finds the stored copy damaged, or if the ballot of a
    Prepare or Accept is too low. Peek and Shipped always succeed.

    Peek and a successful Prepare return the ``stored`` copy and the ``accepted`` proposal. For these and for a rejected
    step, ``version`` is the highest ballot promised or stored before the step. For Compare it is the stored version.
    """

    ok: bool = True
    version: Version = Version()
    stored: Copy = Copy()
    accepted: Copy = Copy()


Results = tuple[Result | None, ...]
"""One result for each step. None means that the step may or may not have been carried out."""


class Regions(Protocol):
    """The interface for sending steps to any region, including this one."""

    async def ask(self, region: str, table: str, steps: Sequence[Step]) -> Results:
        """Run the steps in ``region``, and return their results. Each step must name a different item."""
        ...

    def begin(self, region: str, table: str, step: Step, then: Callable[[Result | None], None]) -> None:
        """Run one step in the background, and call ``then`` with its result."""
        ...
