"""The fast path of a probe: one request on an open pooled connection, run by callbacks without a task (shell)."""

from collections.abc import Callable
from time import monotonic

from canary.client.attempt import AttemptRequest, HttpClient, format_host_header, record_failure
from canary.client.classify import timeout_reason
from canary.client.connection import HttpConnection
from canary.client.pool import PoolKey
from canary.client.response import Response
from canary.client.trace import Trace
from canary.config.names import format_address
from fivenines_core.wire.categories import Connection, Phase


class PooledAttempt:
    """An attempt that is prepared before it is due, so that starting and finishing it take minimal work."""

    __slots__ = (
        "_client",
        "_connection",
        "_ended",
        "_guard",
        "_on_done",
        "_pool_key",
        "_request",
        "_result",
        "began",
    )

    def __init__(
        self, client: HttpClient, pool_key: PoolKey, request: bytes, deadline: float, on_done: Callable[[], None]
    ) -> None:
        """Prepare the attempt. ``on_done`` is called when it is over; :meth:`trace` is available from then on."""
        self._client = client
        self._pool_key = pool_key
        self._request = request
        self._guard = client.deadlines.call(deadline, self._expire)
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
        client, self.began = self._client, monotonic()
        connection = (
            None if client.network.faults or self._guard.fired else client.pool.acquire(self._pool_key, self.began)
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
            self._client.pool.release(self._pool_key, self._connection, self._ended)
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
        result = self._result
        trace = Trace(phase=Phase.WAIT, call_id=call_id, address=format_address(ip, port), ended=self._ended)
        if isinstance(result, Response):
            trace.phase, trace.http_ms = Phase.HTTP, (self._ended - self.began) * 1000
            trace.status, trace.headers, trace.body = result.status, result.headers, result.body
        elif result is None:
            trace.fail(timeout_reason(trace.phase))
        else:
            record_failure(trace, result)
        return trace


def prepare_attempt(client: HttpClient, request: AttemptRequest, on_done: Callable[[], None]) -> PooledAttempt | None:
    """Prepare an attempt on a pooled connection. Return None if the caller must use ``client.attempt`` instead."""
    name = request.endpoint.name
    addresses = client.pool.addresses(name) if request.connection is Connection.POOLED else None
    if addresses is None or request.address is not None:
        return None
    ip, port = addresses[request.turn % len(addresses)]
    message = request.build(format_host_header(request.endpoint, port))
    return PooledAttempt(client, (name, ip, port), message, request.deadline, on_done)
