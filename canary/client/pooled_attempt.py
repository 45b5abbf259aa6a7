"""An attempt over a connection that is open already (shell): a message out, one back, and no task of its own."""

import errno
import ssl
from collections.abc import Callable
from time import monotonic

import msgspec

from canary.client.classify import errno_reason, timeout_reason, verify_reason
from canary.client.connection import ConnectionLost, HttpConnection, MalformedHttp, Response
from canary.client.deadlines import Deadlines
from canary.client.network import Network
from canary.client.own_network import has_network
from canary.client.pool import Pool, Slot
from canary.client.trace import AttemptFailed, Trace
from fivenines_core.wire.observation import Phase


class Ways(msgspec.Struct, frozen=True):
    """What a host's attempts share."""

    network: Network
    pool: Pool
    deadlines: Deadlines


class PooledAttempt:
    """One attempt, made ready before it is due: when it starts and when it lands, there is as little to do as can be."""

    __slots__ = ("_answer", "_connection", "_ended", "_guard", "_landed", "_request", "_slot", "_ways", "began")

    def __init__(self, ways: Ways, slot: Slot, request: bytes, deadline: float, landed: Callable[[], None]) -> None:
        """``landed`` is called once it is over; then :meth:`trace` can be asked for."""
        self._ways = ways
        self._slot = slot
        self._request = request
        self._guard = ways.deadlines.call(deadline, self._expire)
        self._connection: HttpConnection | None = None
        self._landed = landed
        self._answer: Response | Exception | None = None
        self._ended = 0.0
        self.began = 0.0
        """Monotonic."""

    def start(self) -> bool:
        """Send the request. False: nothing was done and nothing will be, for there is no open connection, a fault is in force, or it is too late."""
        ways, self.began = self._ways, monotonic()
        connection = None if ways.network.faults or self._guard.fired else ways.pool.take(self._slot, self.began)
        if connection is None:
            self._guard.end()
            return False
        self._connection = connection
        connection.send(self._request, self._heard)
        return True

    def _heard(self, answer: Response | Exception) -> None:
        """What the connection says came of it."""
        self._answer, self._ended = answer, monotonic()
        if self._connection is not None:
            self._ways.pool.give(self._slot, self._connection, self._ended)
        self._guard.end()
        self._landed()

    def _expire(self) -> None:
        """The deadline has passed; if it was never started, :meth:`start` will see that."""
        if self._connection is not None:
            self._connection.drop()
            self._ended = monotonic()
            self._landed()

    def trace(self, call_id: str) -> Trace:
        """What the attempt learned. ``call_id``: the request's own name."""
        _, ip, port = self._slot
        answer, trace = (
            self._answer,
            Trace(phase=Phase.WAIT, call_id=call_id, address=address_of(ip, port), ended=self._ended),
        )
        if isinstance(answer, Response):
            trace.phase, trace.http_ms = Phase.HTTP, (self._ended - self.began) * 1000
            trace.status, trace.headers, trace.body = answer.status, answer.headers, answer.body
        elif answer is None:
            trace.fail(timeout_reason(trace.phase))
        else:
            explain(trace, answer)
        return trace


def address_of(ip: str, port: int) -> str:
    """As people write it."""
    return f"[{ip}]:{port}" if ":" in ip else f"{ip}:{port}"


def explain(trace: Trace, error: Exception) -> None:
    """The step under way failed with this error; one that is no answer of the network's is raised again."""
    match error:
        case AttemptFailed():
            trace.fail(error.reason, error.detail)
        case ssl.SSLCertVerificationError():
            trace.fail(verify_reason(error.verify_code), error.verify_message)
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
