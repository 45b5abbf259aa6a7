"""Report the sample applications' requests to the collector, in the two ways that real customers can (shell).

One sends the UDP datagrams that botocore sends with ``AWS_CSM_ENABLED=true`` (client-side monitoring). The other uses
the recorder of our botocore hook. Both paths into the ledger are thus exercised without an SDK being installed.
"""

import contextlib
import json
import socket
import time
from dataclasses import dataclass
from typing import Any, Protocol

from collector.customers.recorder import Key, Recorder
from collector.customers.vocabulary import operation_of, outcome_of
from fivenines_core.wire.observation import Connection, Level, Observation, Outcome, Phase

REGION = "local"


@dataclass(slots=True, kw_only=True)
class Asked:
    """One attempt, or a whole call with the result of its last attempt.

    ``at`` is the start in UTC epoch seconds; ``exception`` is the name that the SDK gives the error.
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

    def attempt(self, asked: Asked) -> None:
        """Report a finished attempt."""
        ...

    def call(self, asked: Asked) -> None:
        """Report a finished call, which includes all its retries."""
        ...

    def close(self) -> None:
        """Send any pending results, within two seconds."""
        ...


class Datagrams(Protocol):
    """The subset of a UDP socket's interface that :class:`SdkMonitor` uses."""

    def sendto(self, data: bytes, address: tuple[str, int], /) -> int:
        """Send one datagram; may raise OSError."""
        ...

    def close(self) -> None:
        """Close the socket."""
        ...


def _udp() -> socket.socket:
    sock = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    sock.setblocking(False)
    return sock


class SdkMonitor:
    """Sends client-side monitoring datagrams in botocore's format (``botocore/monitoring.py``)."""

    def __init__(self, client_id: str, address: tuple[str, int], sock: Datagrams | None = None) -> None:
        self._client_id, self._address = client_id, address
        self._socket = sock or _udp()

    def attempt(self, asked: Asked) -> None:
        """Send an ``ApiCallAttempt`` event."""
        extra_fields = {"Fqdn": asked.host, "AttemptLatency": int(asked.latency_ms), "XAmznRequestId": asked.request_id}
        self._send("ApiCallAttempt", asked, extra_fields, "")

    def call(self, asked: Asked) -> None:
        """Send an ``ApiCall`` event."""
        self._send("ApiCall", asked, {"Latency": int(asked.latency_ms)}, "Final")

    def close(self) -> None:
        """Close the socket; nothing is buffered."""
        self._socket.close()

    def _send(self, kind: str, asked: Asked, more: dict[str, Any], prefix: str) -> None:
        event = {
            "Version": 1,
            "ClientId": self._client_id,
            "Type": kind,
            "Service": "DynamoDB",
            "Api": asked.api,
            "Region": REGION,
            "Timestamp": int(asked.at * 1000),
            f"{prefix}HttpStatusCode": asked.status,
            f"{prefix}AwsException": asked.code,
            f"{prefix}SdkException": asked.exception,
            **more,
        }
        fields = {name: value for name, value in event.items() if value is not None}
        with contextlib.suppress(OSError):  # like an SDK, carry on if nothing is listening
            self._socket.sendto(json.dumps(fields, separators=(",", ":")).encode(), self._address)


class HookMonitor:
    """Counts results with the botocore hook's recorder, which posts them within a second."""

    def __init__(self, recorder: Recorder) -> None:
        self._recorder = recorder

    def attempt(self, asked: Asked) -> None:
        """Count a finished attempt."""
        self._count(asked, Level.ATTEMPT)

    def call(self, asked: Asked) -> None:
        """Count a finished call."""
        self._count(asked, Level.CALL)

    def close(self) -> None:
        """Post the remaining counts."""
        self._recorder.close()

    def _count(self, asked: Asked, level: Level) -> None:
        outcome, reason = outcome_of(asked.status, asked.code, asked.exception)
        key = Key(operation_of(asked.api, strong=asked.strong), asked.table, level)
        failure = None
        if level is Level.ATTEMPT and outcome is not Outcome.SUCCESS:
            failure = Observation(
                at=asked.at,
                endpoint=asked.host,
                connection=Connection.POOLED,
                operation=key.operation,
                table=asked.table,
                outcome=outcome,
                reason=reason,
                phase=Phase.WAIT if asked.status is None else Phase.HTTP,
                status=asked.status,
                request_id=asked.request_id,
                total_ms=asked.latency_ms,
            )
        self._recorder.count(key, asked.at, outcome, asked.latency_ms, failure)


def ended(asked: Asked, began: float) -> Asked:
    """Set the request's latency to the time since ``began`` (monotonic), and return the request."""
    asked.latency_ms = (time.monotonic() - began) * 1000
    return asked
