"""Decode and validate a batch from a NATS JetStream message, with the same checks as over HTTP (pure)."""

from dataclasses import dataclass

from collector.ingest import batch as ingest
from collector.ingest.batch import RejectedError, RejectionReason
from fivenines_core.wire.codec import Batch


@dataclass(frozen=True, slots=True)
class AdmittedBatch:
    """A batch to be written. If ``refused`` is set, it was rejected for that reason and holds only probe counts."""

    batch: Batch
    refused: RejectionReason | None = None


def admit(body: bytes, *, at: float, late_seconds: float) -> AdmittedBatch:
    """Return the batch or, if it is invalid, a placeholder; raises :class:`RejectedError` if not even that can be built.

    The canary cannot be notified of a rejection, because the NATS server has already acknowledged its batch. So the
    collector itself records the probes as unobserved, under the batch's own sequence number.
    """
    batch = ingest.read(body)
    try:
        ingest.check(batch, at=at, late_seconds=late_seconds)
    except RejectedError as rejection:
        return AdmittedBatch(
            ingest.build_placeholder(batch, rejection.reason, at=at, late_seconds=late_seconds), rejection.reason
        )
    return AdmittedBatch(batch)
