"""The reasons for rejecting a posted message (a *frame*) of bulk counters, with their HTTP statuses (pure)."""

from enum import StrEnum
from typing import Any

MAX_BODY_BYTES = 16 * 1024 * 1024


class BulkRejectionReason(StrEnum):
    """The reason for rejecting a frame (a closed set, also the label of ``collector_counters_refused_total``)."""

    UNAUTHORIZED = "unauthorized"
    OVERSIZED = "oversized"
    BODY_TIMEOUT = "body_timeout"
    UNSUPPORTED_ENCODING = "unsupported_encoding"
    MALFORMED = "malformed"
    TEXT_LENGTH = "text_length"
    NOT_PRINTABLE = "not_printable"
    NOT_FINITE = "not_finite"
    SEQUENCE_NOT_POSITIVE = "sequence_not_positive"
    TOO_MANY_HOLES = "too_many_holes"
    FROM_THE_FUTURE = "from_the_future"
    TOO_OLD = "too_old"
    COUNT_TOO_LARGE = "count_too_large"
    NOT_ASCENDING = "not_ascending"
    UNKNOWN_SERIES = "unknown_series"
    UNKNOWN_DIMENSION = "unknown_dimension"
    SERIES_CONFLICT = "series_conflict"
    FOREIGN_HOST = "foreign_host"
    TOO_MANY_SERIES = "too_many_series"
    TOO_MANY_SENDERS = "too_many_senders"
    TOO_MANY_INTERVALS = "too_many_intervals"
    BUSY = "busy"
    STORAGE_UNAVAILABLE = "storage_unavailable"


STATUS: dict[BulkRejectionReason, int] = {
    BulkRejectionReason.UNAUTHORIZED: 401,
    BulkRejectionReason.OVERSIZED: 413,
    BulkRejectionReason.BODY_TIMEOUT: 408,
    BulkRejectionReason.UNSUPPORTED_ENCODING: 415,
    BulkRejectionReason.MALFORMED: 400,
    BulkRejectionReason.UNKNOWN_SERIES: 409,
    BulkRejectionReason.TOO_MANY_INTERVALS: 503,
    BulkRejectionReason.BUSY: 503,
    BulkRejectionReason.STORAGE_UNAVAILABLE: 503,
}
"""The HTTP status of each reason; all others are 422 (well-formed, but implausible).

Only 503 and 409 may be retried.
"""


class BulkRejectedError(ValueError):
    """The rejection of a frame; ``detail`` names the offending field, ``more`` holds extra fields for the response."""

    def __init__(self, reason: BulkRejectionReason, detail: str, **more: Any) -> None:
        super().__init__(f"{reason}: {detail}")
        self.reason = reason
        self.detail = detail
        self.more = more
