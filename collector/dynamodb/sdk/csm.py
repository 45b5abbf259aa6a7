"""Parse one datagram of AWS SDK client-side monitoring, or CSM (pure).

With ``AWS_CSM_ENABLED=true`` an SDK sends a JSON object for each attempt (``ApiCallAttempt``) and one for each call
(``ApiCall``). Source: ``botocore/monitoring.py``; other SDKs use the same names. An event names neither the table nor
the read consistency: see :mod:`collector.clients.directory` and :func:`~collector.clients.vocabulary.operation_of`.
The access keys and session tokens in an event are not read.
"""

from dataclasses import dataclass
from math import isfinite

import msgspec

from collector.clients.directory import IgnoreReason
from collector.clients.vocabulary import operation_of, outcome_of
from collector.ingest.batch import FUTURE_SECONDS, LATE_SECONDS
from fivenines_core.wire.categories import Connection, Level, OperationClass, Outcome, Phase, bucket_of
from fivenines_core.wire.observation import Observation

DATAGRAM_BYTES_MAX = 8 * 1024
"""The largest datagram that SDKs send."""


class IgnoredError(ValueError):
    """Raised for an event that is not counted."""

    def __init__(self, reason: IgnoreReason) -> None:
        super().__init__(reason.value)
        self.reason = reason


class _RawEvent(msgspec.Struct, frozen=True):
    """An event's JSON. The .NET SDK writes ``AWSException`` (``CSMUtilities.cs``), all others ``AwsException``."""

    Version: int
    Type: str
    ClientId: str = ""
    Service: str = ""
    Api: str = ""
    Timestamp: float = 0.0
    Fqdn: str = ""
    AttemptLatency: float | None = None
    Latency: float | None = None
    HttpStatusCode: int | None = None
    FinalHttpStatusCode: int | None = None
    AwsException: str | None = None
    FinalAwsException: str | None = None
    AwsExceptionMessage: str | None = None
    AWSException: str | None = None
    FinalAWSException: str | None = None
    AWSExceptionMessage: str | None = None
    SdkException: str | None = None
    FinalSdkException: str | None = None
    SdkExceptionMessage: str | None = None
    XAmznRequestId: str | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class SdkEvent:
    """An SDK's report of one attempt or call. ``at`` is its start in epoch seconds, ``host`` the server it went to."""

    client_id: str
    level: Level
    at: float
    operation: OperationClass
    host: str
    outcome: Outcome
    reason: str
    latency_ms: float | None
    status: int | None = None
    request_id: str | None = None
    detail: str | None = None

    @property
    def bucket(self) -> int | None:
        """The latency histogram bucket of a success; otherwise None."""
        return bucket_of(self.latency_ms) if self.outcome is Outcome.SUCCESS and self.latency_ms is not None else None

    def failure(self, table: str, endpoint: str) -> Observation | None:
        """Return the details of a failed attempt, or None for a success or a call (its attempts have the details)."""
        if self.level is Level.CALL or self.outcome is Outcome.SUCCESS:
            return None
        return Observation(
            at=self.at,
            check=endpoint,
            connection=Connection.POOLED,
            operation=self.operation,
            resource=table,
            outcome=self.outcome,
            reason=self.reason[:255],
            phase=Phase.WAIT if self.status is None else Phase.HTTP,
            status=self.status,
            request_id=None if self.request_id is None else self.request_id[:255],
            detail=None if self.detail is None else self.detail[:512],
            total_ms=self.latency_ms or 0.0,
        )


_DECODER = msgspec.json.Decoder(_RawEvent, strict=False)


def parse_event(
    datagram: bytes, *, at: float, services: frozenset[str], late_seconds: float = LATE_SECONDS
) -> SdkEvent:
    """Parse a datagram that arrived at time ``at``. Raise :class:`IgnoredError` if it is not to be counted."""
    if len(datagram) > DATAGRAM_BYTES_MAX:
        raise IgnoredError(IgnoreReason.OVERSIZED)
    try:
        event = _DECODER.decode(datagram)
    except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError) as error:
        raise IgnoredError(IgnoreReason.MALFORMED) from error
    if event.Version != 1:
        raise IgnoredError(IgnoreReason.VERSION)
    if event.Type not in ("ApiCall", "ApiCallAttempt"):
        raise IgnoredError(IgnoreReason.OTHER_TYPE)
    if event.Service not in services:
        raise IgnoredError(IgnoreReason.OTHER_SERVICE)
    _check_time(event.Timestamp / 1000, at, late_seconds)
    return _call_event(event) if event.Type == "ApiCall" else _attempt_event(event)


def _check_time(value: float, at: float, late_seconds: float) -> None:
    if not isfinite(value) or value < at - late_seconds:
        raise IgnoredError(IgnoreReason.TOO_OLD)
    if value > at + FUTURE_SECONDS:
        raise IgnoredError(IgnoreReason.FROM_THE_FUTURE)


def _attempt_event(event: _RawEvent) -> SdkEvent:
    outcome, reason = _outcome(event.HttpStatusCode, event.AWSException or event.AwsException, event.SdkException)
    return SdkEvent(
        client_id=event.ClientId,
        level=Level.ATTEMPT,
        at=event.Timestamp / 1000,
        operation=operation_of(event.Api),
        host=event.Fqdn[:255],
        outcome=outcome,
        reason=reason,
        latency_ms=_valid_latency(event.AttemptLatency),
        status=event.HttpStatusCode,
        request_id=event.XAmznRequestId,
        detail=event.AwsExceptionMessage or event.AWSExceptionMessage or event.SdkExceptionMessage,
    )


def _call_event(event: _RawEvent) -> SdkEvent:
    code = event.FinalAWSException or event.FinalAwsException
    outcome, reason = _outcome(event.FinalHttpStatusCode, code, event.FinalSdkException)
    return SdkEvent(
        client_id=event.ClientId,
        level=Level.CALL,
        at=event.Timestamp / 1000,
        operation=operation_of(event.Api),
        host="",
        outcome=outcome,
        reason=reason,
        latency_ms=_valid_latency(event.Latency),
        status=event.FinalHttpStatusCode,
    )


def _outcome(status: int | None, code: str | None, exception: str | None) -> tuple[Outcome, str]:
    """Classify an event. The PHP SDK reports a request without a response as a service error with an empty code."""
    if code == "" and not status and not exception:
        return Outcome.UNREACHABLE, "no_response"
    return outcome_of(status, code, exception)


def _valid_latency(value: float | None) -> float | None:
    return value if value is not None and isfinite(value) and value >= 0 else None
