"""The record of a single request attempt, shared by canaries, collector and alarm engine (pure).

Failures are kept in full, each as an :class:`Observation`. So are *excluded* attempts, which count as neither good nor
bad because the customer's own limit or mistake caused them. Successes are only counted
(:mod:`fivenines_core.wire.series`).
"""

import msgspec

from fivenines_core.wire.categories import Connection, OperationClass, Outcome, Phase

WARNING_REPEAT_SECONDS = 60.0
"""A check's warning accompanies a success only this often, since every observation is stored."""


class Observation(msgspec.Struct, frozen=True, kw_only=True):
    """One failed or excluded attempt in full. Durations are in ms; ``at`` is the intended start in UTC epoch seconds.

    ``resource``, ``check`` and ``address`` are as in :class:`fivenines_core.wire.series.Series`: the service or
    database table, the name of the check or DynamoDB endpoint, and the server that received the request. ``peer`` is
    the IP address and port that the attempt connected to.

    For DynamoDB, ``address`` is a router, and ``node`` the storage node that served the request. They are known only as
    far as the peer and the response's ``x-router``, ``x-replica`` and ``x-partition`` headers reveal them.
    ``software_version`` is the router's ``x-fivenines-version`` header.

    ``reason`` is a short code from a bounded set, e.g. ``dns_empty``, ``connect_refused``, ``certificate_expired``,
    ``http_500``, ``deadline``, ``crc_mismatch``, ``stale_read``.
    """

    at: float
    check: str = msgspec.field(name="endpoint")
    connection: Connection
    operation: OperationClass
    resource: str = msgspec.field(name="table")
    outcome: Outcome
    reason: str
    partition: str | None = None
    phase: Phase | None = None
    peer: str | None = msgspec.field(name="address", default=None)
    address: str | None = msgspec.field(name="router", default=None)
    address_zone: str | None = msgspec.field(name="router_zone", default=None)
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
