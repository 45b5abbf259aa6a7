"""The fast path of a probe: one request on an open pooled connection, run by callbacks without a task (shell).

Also maps exceptions to failure reasons for all attempts.
"""

import errno
import ssl
from collections.abc import Callable
from time import monotonic

import msgspec

from canary.client.classify import errno_reason, timeout_reason, verify_reason
from canary.client.client_certificate import refusal_in_alert
from canary.client.connection import ConnectionLost, HttpConnection
from canary.client.deadlines import Deadlines
from canary.client.network import Network
from canary.client.own_network import has_network
from canary.client.pool import ConnectionPool, PoolKey
from canary.client.response import MalformedHttp, Response
from canary.client.trace import AttemptFailed, Trace
from canary.config.names import format_address
from fivenines_core.wire.observation import Phase


class ClientResources(msgspec.Struct, frozen=True):
    """The network, connection pool and deadline timer that a host's attempts share."""

    network: Network
    pool: ConnectionPool
    deadlines: Deadlines


class PooledAttempt:
    """An attempt that is prepared before it is due, so that starting and finishing it take minimal work."""

    __slots__ = (
        "_connection",
        "_ended",
        "_guard",
        "_on_done",
        "_pool_key",
        "_request",
        "_resources",
        "_result",
        "began",
    )

    def __init__(
        self, resources: ClientResources, slot: PoolKey, request: bytes, deadline: float, on_done: Callable[[], None]
    ) -> None:
        """Prepare the attempt. ``on_done`` is called when it is over; :meth:`trace` is available from then on."""
        self._resources = resources
        self._pool_key = slot
        self._request = request
        self._guard = resources.deadlines.call(deadline, self._expire)
        self._connection: HttpConnection | None = None
        self._on_done = on_done
        self._result: Response | Exception | None = None
        self._ended = 0.0
        self.began = 0.0
        """The monotonic start time."""

    def start(self) -> bool:
        """Send the request, or return False and abandon the attempt.

        It is abandoned if there is no open connection, a fault is active, or the deadline has passed.
        """
        resources, self.began = self._resources, monotonic()
        connection = (
            None
            if resources.network.faults or self._guard.fired
            else resources.pool.acquire(self._pool_key, self.began)
        )
        if connection is None:
            self._guard.end()
            return False
        self._connection = connection
        connection.send(self._request, self._on_result)
        return True

    def _on_result(self, result: Response | Exception) -> None:
        """Store the response or error, and return the connection to the pool."""
        self._result, self._ended = result, monotonic()
        if self._connection is not None:
            self._resources.pool.release(self._pool_key, self._connection, self._ended)
        self._guard.end()
        self._on_done()

    def _expire(self) -> None:
        """End the attempt at its deadline. If it has not started yet, :meth:`start` will notice."""
        if self._connection is not None:
            self._connection.drop()
            self._ended = monotonic()
            self._on_done()

    def trace(self, call_id: str) -> Trace:
        """Return the finished attempt's trace. ``call_id`` is the request's own id."""
        _, ip, port = self._pool_key
        result, trace = (
            self._result,
            Trace(phase=Phase.WAIT, call_id=call_id, address=format_address(ip, port), ended=self._ended),
        )
        if isinstance(result, Response):
            trace.phase, trace.http_ms = Phase.HTTP, (self._ended - self.began) * 1000
            trace.status, trace.headers, trace.body = result.status, result.headers, result.body
        elif result is None:
            trace.fail(timeout_reason(trace.phase))
        else:
            record_failure(trace, result)
        return trace


def record_failure(trace: Trace, error: Exception) -> None:
    """Record in ``trace`` that the current step failed with ``error``. Re-raise anything but a network error."""
    match error:
        case AttemptFailed():
            trace.fail(error.reason, error.detail)
        case ssl.SSLCertVerificationError():
            trace.fail(verify_reason(error.verify_code), error.verify_message)
        case ssl.SSLError() if refusal := refusal_in_alert(error):
            trace.phase = Phase.TLS
            trace.fail("client_certificate_refused", refusal)
        case ssl.SSLError():
            trace.fail("tls_error", error.reason or str(error))
        case MalformedHttp():
            trace.fail("malformed_http", str(error))
        case ConnectionLost():
            trace.fail("connection_closed", str(error))
        case OSError() if error.errno == errno.ENETUNREACH and not has_network():
            trace.fail("no_network", str(error))
        case OSError():
            trace.fail(errno_reason(error.errno, trace.phase), str(error))
        case _:
            raise error
