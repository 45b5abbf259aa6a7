"""JSON messages and size limits of the collector's API: batches from canaries, the feed and ledger queries (pure).

The endpoints take a bearer token in ``Authorization`` if one is configured:

* ``POST /v1/batches`` with one :class:`Batch` as JSON → 200 ``{"status": "accepted" | "duplicate"}``, only after the
  batch is durable. 400 malformed (typed reason), 401 no token, 413 over ``MAX_BODY_BYTES``, 422 rejected (reason), 503
  busy. A sender with ``Durability: relaxed`` must send one batch at a time, in order.
* ``GET /v1/feed?after=CURSOR&limit=N&wait=SECONDS`` → JSON list of :class:`~fivenines_core.wire.series.FeedEntry`,
  oldest first. Waits up to ``wait`` seconds for the first one. 410 if ``after`` is older than the retained entries
  (``{"oldest": cursor}``). Cursors increase, may skip numbers, and are never reused. After a 410, continue from
  ``oldest - 1``.
* ``GET /v1/intervals?start=EPOCH&end=EPOCH[&vantage=…][&by=zone,endpoint][&version=N]`` → JSON list of
  :class:`IntervalRow`, ordered by ``start``. ``by`` sums over the other dimensions, which are then null or ""; source,
  operation and level are always kept. ``version`` selects the newest version up to N. A sealed version never changes; 0
  is not sealed yet.
* ``GET /v1/unobserved?start&end`` → list of :class:`UnobservedRow`.
* ``GET /v1/health_spans?start&end`` → list of :class:`HealthSpan`.
* ``GET /v1/failures?start&end&limit`` → list of :class:`FailureRow`, oldest first.
* ``GET /v1/targets`` → list of :class:`~fivenines_core.wire.series.ScrapeState`.

Errors are ``{"error": code, "detail": text}``. The codes are those of :class:`collector.ingest.batch.RejectionReason`,
``bad_query`` and ``gone``.
"""

import msgspec

from fivenines_core.wire.categories import Connection, OperationClass, Outcome, Source
from fivenines_core.wire.observation import Observation
from fivenines_core.wire.series import FeedEntry, Health, Reading, Series, Unobserved

MAX_BODY_BYTES = 4 * 1024 * 1024
MAX_READINGS_PER_BATCH = 10_000


class Batch(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The results that one host sends in one request. ``(host, boot, sequence)`` identifies it; duplicates are ignored.

    ``boot`` identifies one run of the host's process. ``sequence`` starts at 1 with each boot and has no gaps.
    ``sent_at`` is the host's UTC time, used to measure its clock offset. ``unobserved`` counts the planned probes that
    were not sent or gave no usable result.
    """

    host: str
    zone: str
    boot: str
    sequence: int
    sent_at: float
    readings: tuple[Reading, ...] = ()
    unobserved: tuple[Unobserved, ...] = ()
    health: Health | None = None


class IntervalRow(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """Integer counts of one series (a combination of dimensions) in the five-minute interval from ``start``.

    ``version`` is the interval's revision: 0 while it is still open, and higher each time it is sealed (made final).
    ``untrusted`` means that the reporting host had marked its own results as untrusted.
    """

    series: Series
    start: int
    version: int
    counts: dict[Outcome, int]
    latency: tuple[int, ...] = ()
    untrusted: bool = msgspec.field(name="recused", default=False)
    excluded: bool = False
    """True if removed from all statistics by ``fivenines ledger exclude``. Such rows are never summed with others."""


class UnobservedRow(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The number of planned probes that were not sent or not trusted, for one host, cell and five-minute interval."""

    host: str
    zone: str
    check: str = msgspec.field(name="endpoint")
    connection: Connection
    operation: OperationClass
    start: int
    reason: str
    count: int


class HealthSpan(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """A period in which a canary host reported the same health, from its first to its last such report.

    ``since`` and ``until`` are UTC epoch seconds. ``untrusted`` means that the host marked its results as untrusted.
    """

    host: str
    zone: str
    since: float
    until: float
    untrusted: bool = msgspec.field(name="recused")
    reasons: tuple[str, ...] = ()


class FailureRow(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """One failed or excluded attempt in full, with the host that observed it.

    An excluded attempt is neither good nor bad, because it was throttled or was the customer's own mistake.
    ``untrusted`` means that the host had marked its results as untrusted. ``fate`` and ``fate_detail`` are the outcome
    that the router reported for the request (:class:`collector.ingest.server_outcome.ServerOutcome`), or None if the
    router was not queried.
    """

    host: str
    zone: str
    source: Source = msgspec.field(name="vantage")
    received_at: float
    untrusted: bool = msgspec.field(name="recused")
    observation: Observation
    fate: str | None = None
    fate_detail: str | None = None


class WireError(ValueError):
    """A payload that does not match its message type. The error text names the field."""


def encode(value: object) -> bytes:
    """Encode any message as JSON."""
    return msgspec.json.encode(value)


def encode_readings(message: Batch | FeedEntry) -> bytes:
    """Encode a message without the defaults of the fields for services' traffic, which no canary uses."""
    encoded = encode(message).replace(b',"statuses":{}', b"").replace(b',"traffic_times":null', b"")
    encoded = encoded.replace(b',"replica":null', b"").replace(b',"tallies":[]', b"")
    encoded = encoded.replace(b',"refusals":null', b"").replace(b',"refusals":{}', b"")
    encoded = encoded.replace(b',"refused_successes":{}', b"").replace(b',"instance":""', b"")
    encoded = encoded.replace(b',"only_for_alerts":[]', b"").replace(b',"refusals_by_part":{}', b"")
    encoded = encoded.replace(b',"probes_max":null', b"")
    # These two fields are the last of their objects. The brace also keeps the 1 from matching the start of 15.
    return encoded.replace(b',"covered_seconds":1}', b"}").replace(b',"by_part":[]}', b"}")


def _decode[T](data: bytes, kind: type[T]) -> T:
    try:
        return msgspec.json.decode(data, type=kind)
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
        raise WireError(str(error)) from error


def decode_batch(data: bytes) -> Batch:
    """Decode a batch from JSON. Raises :class:`WireError`."""
    return _decode(data, Batch)


def decode_feed(data: bytes) -> list[FeedEntry]:
    """Decode feed entries from JSON. Raises :class:`WireError`."""
    return _decode(data, list[FeedEntry])


def decode_intervals(data: bytes) -> list[IntervalRow]:
    """Decode interval rows from JSON. Raises :class:`WireError`."""
    return _decode(data, list[IntervalRow])
