"""The interface for sending a batch of results to a collector, and the possible results of sending (pure)."""

from enum import StrEnum
from typing import Protocol

from canary.reporting.backlog import BoundBatch


class SendResult(StrEnum):
    """The result of one attempt to send a batch."""

    TAKEN = "taken"
    """The batch is durably stored, by this attempt or an earlier one."""
    REFUSED = "refused"
    """The batch will never be accepted, because its contents are invalid."""
    NOT_TAKEN = "not_taken"
    """The batch is certainly not stored: nothing was sent, or the response says so."""
    IN_DOUBT = "in_doubt"
    """The batch may have been stored and the response lost."""


class Transport(Protocol):
    """A link to one collector, or to one stream that collectors read. No method raises on I/O errors."""

    @property
    def name(self) -> str:
        """The name that identifies this transport in the spool, stable across restarts."""
        ...

    async def offer(self, bound: BoundBatch) -> SendResult:
        """Send one batch and wait a few seconds at most until it is durable."""
        ...

    async def probe(self) -> bool:
        """Return True if the receiver is available, without sending a batch."""
        ...

    async def close(self) -> None:
        """Close the connection."""
        ...
