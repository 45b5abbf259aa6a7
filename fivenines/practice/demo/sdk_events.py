"""Report the results of the demo's sample traffic to the collector, in the two ways that customers can (shell).

:class:`SdkMonitor` sends the UDP datagrams that botocore sends with ``AWS_CSM_ENABLED=true`` (client-side monitoring).
:class:`HookMonitor` uses the recorder of our botocore hook. The demo thus exercises both of the collector's inputs
without an AWS SDK being installed.
"""

import contextlib
import json
import socket
import time
from dataclasses import dataclass
from typing import Any, Protocol

import msgspec

from collector.clients.vocabulary import operation_of, outcome_of
from collector.dynamodb.sdk.recorder import CountKey, Recorder
from fivenines_core.wire.categories import Connection, Level, Outcome, Phase
from fivenines_core.wire.observation import Observation

REGION = "local"


@dataclass(slots=True, kw_only=True)
class SdkRequest:
    """The result of one attempt, or of a whole call (all its retries, with the result of the last attempt).

    ``api`` is the DynamoDB operation, and ``strong`` marks a strongly consistent read. ``at`` is the start in UTC epoch
    seconds. ``status`` and ``code`` are the response's HTTP status and error code. If no response arrived,
    ``exception`` is the name that the SDK gives the error.
    """

    api: str
    table: str
    strong: bool
    host: str
    at: float
    latency_ms: float = 0.0
    status: int | None = None
    code: str | None = None
    exception: str | None = None
    request_id: str | None = None


class EventSink(Protocol):
    """Reports an application's request results to the collector."""

    def attempt(self, request: SdkRequest) -> None:
        """Report a finished attempt."""
        ...

    def call(self, request: SdkRequest) -> None:
        """Report a finished call, which includes all its retries."""
        ...

    def close(self) -> None:
        """Send any pending results, within two seconds."""
        ...


class DatagramSocket(Protocol):
    """The subset of a UDP socket's interface that :class:`SdkMonitor` uses."""

    def sendto(self, data: bytes, address: tuple[str, int], /) -> int:
        """Send one datagram; may raise OSError."""
        ...

    def close(self) -> None:
        """Close the socket."""
        ...


def _open_udp_socket() -> socket.socket:
    sock = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    sock.setblocking(False)
    return sock


class SdkMonitor:
    """Sends client-side monitoring datagrams in botocore's format (``botocore/monitoring.py``)."""

    def __init__(self, client_id: str, address: tuple[str, int], sock: DatagramSocket | None = None) -> None:
        self._client_id, self._address = client_id, address
        self._socket = sock or _open_udp_socket()

    def attempt(self, request: SdkRequest) -> None:
        """Send an ``ApiCallAttempt`` event."""
        extra_fields = {
            "Fqdn": request.host,
            "AttemptLatency": int(request.latency_ms),
            "XAmznRequestId": request.request_id,
        }
        self._send("ApiCallAttempt", request, extra_fields, result_prefix="")

    def call(self, request: SdkRequest) -> None:
        """Send an ``ApiCall`` event."""
        self._send("ApiCall", request, {"Latency": int(request.latency_ms)}, result_prefix="Final")

    def close(self) -> None:
        """Close the socket; nothing is buffered."""
        self._socket.close()

    def _send(self, kind: str, request: SdkRequest, extra_fields: dict[str, Any], *, result_prefix: str) -> None:
        event = {
            "Version": 1,
            "ClientId": self._client_id,
            "Type": kind,
            "Service": "DynamoDB",
            "Api": request.api,
            "Region": REGION,
            "Timestamp": int(request.at * 1000),
            f"{result_prefix}HttpStatusCode": request.status,
            f"{result_prefix}AwsException": request.code,
            f"{result_prefix}SdkException": request.exception,
            **extra_fields,
        }
        fields = {name: value for name, value in event.items() if value is not None}
        with contextlib.suppress(OSError):  # like an SDK, carry on if nothing is listening
            self._socket.sendto(json.dumps(fields, separators=(",", ":")).encode(), self._address)


class HookMonitor:
    """Counts results with the botocore hook's recorder, which posts them within a second."""

    def __init__(self, recorder: Recorder) -> None:
        self._recorder = recorder

    def attempt(self, request: SdkRequest) -> None:
        """Count a finished attempt."""
        self._count(request, Level.ATTEMPT)

    def call(self, request: SdkRequest) -> None:
        """Count a finished call."""
        self._count(request, Level.CALL)

    def close(self) -> None:
        """Post the remaining counts."""
        self._recorder.close()

    def _count(self, request: SdkRequest, level: Level) -> None:
        outcome, reason = outcome_of(request.status, request.code, request.exception)
        key = CountKey(operation_of(request.api, strong=request.strong), request.table, level)
        failure = None
        if level is Level.ATTEMPT and outcome is not Outcome.SUCCESS:
            failure = Observation(
                at=request.at,
                check=request.host,
                connection=Connection.POOLED,
                operation=key.operation,
                resource=request.table,
                outcome=outcome,
                reason=reason,
                phase=Phase.WAIT if request.status is None else Phase.HTTP,
                status=request.status,
                request_id=request.request_id,
                total_ms=request.latency_ms,
            )
        self._recorder.count(key, request.at, outcome, request.latency_ms, msgspec.to_builtins(failure))


def set_latency(request: SdkRequest, began: float) -> SdkRequest:
    """Set the request's latency to the time since ``began`` (monotonic), and return the request."""
    request.latency_ms = (time.monotonic() - began) * 1000
    return request
