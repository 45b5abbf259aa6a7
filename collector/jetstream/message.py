"""Decode and validate a batch from a NATS JetStream message, with the same checks as over HTTP (pure)."""

from dataclasses import dataclass

from collector.ingest import batch as ingest
from collector.ingest.batch import RejectedError, RejectionReason
from fivenines_core.wire.codec import Batch


@dataclass(frozen=True, slots=True)
class AdmittedBatch:
    """A batch to be written to the ledger.

    If ``refused`` is set, the original batch was rejected for that reason. ``batch`` is then a placeholder that only
    records how many probe results were lost.
    """

    batch: Batch
    refused: RejectionReason | None = None


def admit(body: bytes, *, at: float, late_seconds: float) -> AdmittedBatch:
    """Decode and validate a message; return its batch or, if the batch is invalid, a placeholder for it.

    The canary cannot be notified of a rejection, because the NATS server has already acknowledged its batch. So the
    placeholder keeps the batch's sequence number and records its probes as *unobserved* (neither good nor bad). Raises
    :class:`RejectedError` if the message cannot be decoded or its sender is invalid.
    """
    batch = ingest.read(body)
    try:
        ingest.check(batch, at=at, late_seconds=late_seconds)
    except RejectedError as rejection:
        return AdmittedBatch(
            ingest.build_placeholder(batch, rejection.reason, at=at, late_seconds=late_seconds), rejection.reason
        )
    return AdmittedBatch(batch)
