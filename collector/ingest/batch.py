"""Decode and validate a batch of results, and decide if it is new, a duplicate or rejected (pure).

A batch is what a sender posts at once, identified by host, boot (one process run) and sequence number. Every rejection
carries a named reason.
"""

from dataclasses import dataclass
from enum import StrEnum
from math import isfinite

import msgspec

from collector.ingest import sequence, shape
from collector.ingest.sequence import Ranges
from fivenines_core.wire import attributes
from fivenines_core.wire.categories import LATENCY_BOUNDS_MS, Connection, OperationClass, Source
from fivenines_core.wire.codec import MAX_BODY_BYTES, MAX_READINGS_PER_BATCH, Batch, WireError, decode_batch
from fivenines_core.wire.interval import interval_of
from fivenines_core.wire.series import Reading, Unobserved

FUTURE_SECONDS = 300.0
"""The furthest a sender's clock may be ahead; beyond that, its readings would fall in intervals that have not begun."""

LATE_SECONDS = 7 * 86400.0
"""The maximum age of a reading (one series' counts for one second).

A canary buffers unsent results for less time than this. Without a limit, the collector would have to remember every
sender for ever in order to detect duplicates.
"""


class RejectionReason(StrEnum):
    """The reason for rejecting a batch (a closed set, also used as a metric label)."""

    UNAUTHORIZED = "unauthorized"
    OVERSIZED = "oversized"
    BODY_TIMEOUT = "body_timeout"
    UNSUPPORTED_ENCODING = "unsupported_encoding"
    MALFORMED = "malformed"
    UNKNOWN_FIELD = "unknown_field"
    TEXT_LENGTH = "text_length"
    NEGATIVE_COUNT = "negative_count"
    COUNT_TOO_LARGE = "count_too_large"
    SEQUENCE_NOT_POSITIVE = "sequence_not_positive"
    NOT_FINITE = "not_finite"
    TOO_MANY_READINGS = "too_many_readings"
    TOO_MANY_HOLES = "too_many_holes"
    LATENCY_BUCKETS = "latency_buckets"
    FROM_THE_FUTURE = "from_the_future"
    TOO_OLD = "too_old"
    FOREIGN_HOST = "foreign_host"
    MIXED_SOURCES = "mixed_vantages"
    NOT_PRINTABLE = "not_printable"
    BUSY = "busy"
    STORAGE_UNAVAILABLE = "storage_unavailable"


STATUS = {
    RejectionReason.UNAUTHORIZED: 401,
    RejectionReason.OVERSIZED: 413,
    RejectionReason.BODY_TIMEOUT: 408,
    RejectionReason.UNSUPPORTED_ENCODING: 415,
    RejectionReason.MALFORMED: 400,
    RejectionReason.UNKNOWN_FIELD: 400,
    RejectionReason.BUSY: 503,
    RejectionReason.STORAGE_UNAVAILABLE: 503,
}
"""The HTTP status of each rejection reason. All others are 422: well-formed, but implausible."""


class RejectedError(ValueError):
    """The rejection of a batch; ``detail`` names the offending field."""

    def __init__(self, reason: RejectionReason, detail: str) -> None:
        super().__init__(f"{reason}: {detail}")
        self.reason = reason
        self.detail = detail


@dataclass(frozen=True, slots=True)
class Accepted:
    """The decision to count a new batch. ``seen`` holds its sender's sequence numbers, including this one."""

    seen: Ranges


@dataclass(frozen=True, slots=True)
class Duplicate:
    """The decision to ignore a batch that was received before."""


def _classify_decode_error(message: str) -> RejectionReason:
    """Map the decoder's error message to a rejection reason."""
    if "unknown field" in message:
        return RejectionReason.UNKNOWN_FIELD
    if "`str` of length" in message:
        return RejectionReason.TEXT_LENGTH
    if "`$.sequence`" in message and "`int` >=" in message:
        return RejectionReason.SEQUENCE_NOT_POSITIVE
    if ".covered_seconds`" in message:
        return RejectionReason.MALFORMED
    if "`int` >=" in message:
        return RejectionReason.NEGATIVE_COUNT
    if "`int` <=" in message:
        return RejectionReason.COUNT_TOO_LARGE
    return RejectionReason.MALFORMED


def read(body: bytes) -> Batch:
    """Decode the batch in ``body``; raises :class:`RejectedError`."""
    if len(body) > MAX_BODY_BYTES:
        raise RejectedError(RejectionReason.OVERSIZED, f"body: {len(body)} bytes, at most {MAX_BODY_BYTES}")
    try:
        shape.check(body)
        return decode_batch(body)
    except (WireError, ValueError) as error:
        raise RejectedError(_classify_decode_error(str(error)), f"body: {error}") from error


def check(batch: Batch, *, at: float, late_seconds: float = LATE_SECONDS) -> None:
    """Raise :class:`RejectedError` unless ``batch`` is acceptable at the collector's time ``at``."""
    _check_sender(batch)
    if len(batch.readings) > MAX_READINGS_PER_BATCH or len(batch.unobserved) > MAX_READINGS_PER_BATCH:
        raise RejectedError(
            RejectionReason.TOO_MANY_READINGS,
            f"$.readings, $.unobserved: {len(batch.readings)}, {len(batch.unobserved)}, at most {MAX_READINGS_PER_BATCH} each",
        )
    if batch.readings or batch.unobserved or batch.health:
        # An empty batch may have any timestamp: it only marks its sequence number as used, as after a rejection.
        _check_time(batch.sent_at, "$.sent_at", at, late_seconds)
    for i, reading in enumerate(batch.readings):
        _check_reading(reading, batch, f"$.readings[{i}]", at, late_seconds)
    for i, missing in enumerate(batch.unobserved):
        _check_time(missing.at, f"$.unobserved[{i}].at", at, late_seconds)
    if batch.health is not None:
        _check_time(batch.health.at, "$.health.at", at, late_seconds)
        if batch.health.host != batch.host:
            raise RejectedError(
                RejectionReason.FOREIGN_HOST, f"$.health.host: {batch.health.host!r} in a batch of {batch.host!r}"
            )


def _check_sender(batch: Batch) -> None:
    for name in ("host", "zone", "boot"):
        if not getattr(batch, name).isprintable():
            raise RejectedError(RejectionReason.NOT_PRINTABLE, f"$.{name}: holds control characters")
    if batch.sequence < 1:
        raise RejectedError(RejectionReason.SEQUENCE_NOT_POSITIVE, f"$.sequence: {batch.sequence}")


def _check_time(value: float, path: str, at: float, late_seconds: float) -> None:
    if not isfinite(value):
        raise RejectedError(RejectionReason.NOT_FINITE, f"{path}: {value}")
    if value > at + FUTURE_SECONDS:
        raise RejectedError(
            RejectionReason.FROM_THE_FUTURE, f"{path}: {value - at:.0f} s ahead, at most {FUTURE_SECONDS:.0f}"
        )
    if value < at - late_seconds:
        raise RejectedError(RejectionReason.TOO_OLD, f"{path}: {at - value:.0f} s old, at most {late_seconds:.0f}")


def _check_reading(reading: Reading, batch: Batch, path: str, at: float, late_seconds: float) -> None:
    _check_time(reading.at, f"{path}.at", at, late_seconds)
    series = reading.series
    if series.source is not Source.SERVER and series.host != batch.host:
        raise RejectedError(
            RejectionReason.FOREIGN_HOST, f"{path}.series.host: {series.host!r} in a batch of {batch.host!r}"
        )
    if series.source is not batch.readings[0].series.source:
        raise RejectedError(RejectionReason.MIXED_SOURCES, f"{path}.series.vantage: one vantage a batch")
    if len(reading.latency) not in (0, len(LATENCY_BOUNDS_MS) + 1):
        raise RejectedError(
            RejectionReason.LATENCY_BUCKETS, f"{path}.latency: 0 or {len(LATENCY_BOUNDS_MS) + 1} buckets"
        )
    for i, failure in enumerate(reading.failures):
        _check_time(failure.at, f"{path}.failures[{i}].at", at, late_seconds)
        if failure.attributes and not attributes.within_limits(failure.attributes):
            limits = f"{attributes.MAX_ATTRIBUTES} keys of {attributes.MAX_KEY_CHARS} characters, {attributes.MAX_BYTES} bytes"
            raise RejectedError(RejectionReason.TEXT_LENGTH, f"{path}.failures[{i}].attributes: at most {limits}")


def decide(batch: Batch, seen: Ranges) -> Accepted | Duplicate:
    """Decide if ``batch`` is new, given the sequence numbers ``seen`` from its sender; raises :class:`RejectedError`."""
    if sequence.contains(seen, batch.sequence):
        return Duplicate()
    after = sequence.add(seen, batch.sequence)
    if len(after) > sequence.RANGES_MAX:
        raise RejectedError(
            RejectionReason.TOO_MANY_HOLES, f"$.sequence: more than {sequence.RANGES_MAX} holes in boot {batch.boot!r}"
        )
    return Accepted(after)


def build_placeholder(batch: Batch, reason: RejectionReason, *, at: float, late_seconds: float = LATE_SECONDS) -> Batch:
    """Return a stand-in for a rejected batch, with the same sequence number.

    It records the batch's probes as *unobserved* (neither good nor bad) for ``reason``. Implausible timestamps are
    replaced by ``at``. Raises :class:`RejectedError` if the sender's identity is invalid too.
    """
    _check_sender(batch)

    def plausible_interval(timestamp: float) -> int:
        is_plausible = isfinite(timestamp) and at - late_seconds <= timestamp <= at + FUTURE_SECONDS
        return interval_of(timestamp if is_plausible else at)

    counts: dict[tuple[str, Connection, OperationClass, int], int] = {}
    for reading in batch.readings:
        series = reading.series
        connection = series.connection or Connection.FRESH
        key = (series.check or "", connection, series.operation, plausible_interval(reading.at))
        counts[key] = counts.get(key, 0) + sum(reading.counts.values())
    for unobserved in batch.unobserved:
        key = (unobserved.check, unobserved.connection, unobserved.operation, plausible_interval(unobserved.at))
        counts[key] = counts.get(key, 0) + unobserved.count
    why = f"refused_{reason}"
    lost = tuple(
        Unobserved(check=check, connection=connection, operation=operation, at=start, count=count, reason=why)
        for (check, connection, operation, start), count in counts.items()
        if count
    )
    return msgspec.structs.replace(batch, sent_at=at, readings=(), unobserved=lost, health=None)
