"""The categories by which requests are counted: who saw them, their kind, their outcome and their latency (pure).

The botocore hook imports this module in customers' programs, so it uses only the standard library.
"""

from bisect import bisect_left
from enum import StrEnum

LATENCY_BOUNDS_MS: tuple[float, ...] = (1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000)
"""Upper bounds of the latency buckets, suited to DynamoDB's single-digit-ms promise. One more holds the rest."""


class Source(StrEnum):
    """The kind of observer that counted a request: a canary, a customer's client or the server itself."""

    CANARY = "canary"
    CUSTOMER = "customer"
    SERVER = "server"


class OperationClass(StrEnum):
    """The kind of request."""

    WRITE = "write"
    STRONG_READ = "strong_read"
    EVENTUAL_READ = "eventual_read"
    QUERY = "query"
    TRANSACTION = "transaction"
    BATCH = "batch"
    """Several items in one request. Canaries probe it with a read."""
    CONTROL = "control"
    CHECK = "check"
    """A check of something other than a store: a web page, port, DNS name, certificate or Python function."""

    @property
    def side(self) -> str:
        """The operation's category, ``write`` or ``read``. Availability is computed separately for each."""
        return "write" if self in (OperationClass.WRITE, OperationClass.TRANSACTION, OperationClass.CONTROL) else "read"


class Level(StrEnum):
    """The unit of a count. Counts of different levels must never be added.

    ``attempt``: single attempts. ``call``: complete SDK calls, including retries. ``confirm``: single attempts made
    *because* another host's attempt failed. These are evidence for alarms, but not a sample of what customers got, so
    they never count towards availability.
    """

    ATTEMPT = "attempt"
    CALL = "call"
    CONFIRM = "confirm"


class Connection(StrEnum):
    """The connection type: ``fresh`` resolves, connects and handshakes; ``pooled`` reuses a connection, as SDKs do."""

    FRESH = "fresh"
    POOLED = "pooled"


class Phase(StrEnum):
    """The step of an attempt that failed."""

    DNS = "dns"
    TCP = "tcp"
    TLS = "tls"
    SEND = "send"
    WAIT = "wait"
    HTTP = "http"
    CHECKSUM = "checksum"
    SEMANTIC = "semantic"


class Outcome(StrEnum):
    """The result of an attempt (a closed set)."""

    SUCCESS = "success"
    SERVER_FAULT = "server_fault"
    TIMEOUT = "timeout"
    UNREACHABLE = "unreachable"
    WRONG_ANSWER = "wrong_answer"
    THROTTLED = "throttled"
    CUSTOMER_FAULT = "customer_fault"

    @property
    def is_bad(self) -> bool:
        """True if the outcome counts against availability."""
        return self in BAD

    @property
    def is_excluded(self) -> bool:
        """True if the outcome is neither good nor bad, because the customer's own limit or mistake caused it."""
        return self in (Outcome.THROTTLED, Outcome.CUSTOMER_FAULT)


BAD = frozenset({Outcome.SERVER_FAULT, Outcome.TIMEOUT, Outcome.UNREACHABLE, Outcome.WRONG_ANSWER})


def bucket_of(milliseconds: float) -> int:
    """Return the index of a latency's bucket in :data:`LATENCY_BOUNDS_MS`."""
    return bisect_left(LATENCY_BOUNDS_MS, milliseconds)
