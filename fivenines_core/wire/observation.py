"""The record of a single request attempt and its enums, shared by canaries, collector and alarm engine (pure).

Failures are kept in full, each as an :class:`Observation`. So are *excluded* attempts, which count as neither good nor
bad because the customer's own limit or mistake caused them. Successes are only counted
(:mod:`fivenines_core.wire.series`).
"""

from dataclasses import dataclass
from enum import StrEnum

WARNING_REPEAT_SECONDS = 60.0
"""A check's warning accompanies a success only this often, since every observation is stored."""


class Vantage(StrEnum):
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


@dataclass(frozen=True, slots=True, kw_only=True)
class Observation:
    """One failed or excluded attempt in full. Durations are in ms; ``at`` is the intended start in UTC epoch seconds.

    ``router`` is the front-end server that received the request, and ``node`` the storage node that served it. They are
    known only as far as the address and the response's ``x-router``, ``x-replica`` and ``x-partition`` headers reveal
    them. ``software_version`` is the router's ``x-fivenines-version`` header. ``reason`` is a short code from a bounded
    set, e.g. ``dns_empty``, ``connect_refused``, ``certificate_expired``, ``http_500``, ``deadline``, ``crc_mismatch``,
    ``stale_read``.
    """

    at: float
    endpoint: str
    connection: Connection
    operation: OperationClass
    table: str
    outcome: Outcome
    reason: str
    partition: str | None = None
    phase: Phase | None = None
    address: str | None = None
    router: str | None = None
    router_zone: str | None = None
    node: str | None = None
    node_zone: str | None = None
    status: int | None = None
    request_id: str | None = None
    detail: str | None = None
    lateness_ms: float = 0.0
    dns_ms: float | None = None
    tcp_ms: float | None = None
    tls_ms: float | None = None
    http_ms: float | None = None
    total_ms: float = 0.0
    software_version: str | None = None
    asked: str | None = None
    """A check's request, without the query string or tokens: ``POST https://shop.example/orders``."""
    attributes: dict[str, str] | None = None
    """Facts particular to the kind of check, such as its response (:mod:`fivenines_core.wire.attributes`)."""
