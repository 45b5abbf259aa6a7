"""Serve simple GetItem and PutItem requests with callbacks, which are much cheaper than an asyncio task (shell).

Nearly all requests are of this kind. They get the same response as from the *general path*,
:meth:`cluster.api.front.Front.answer`. A request falls back to that path if it has an unusual field, a key that is not
a string or a bad signature, if a fault is injected, or if the table or the partition's leader is not cached.
"""

import random
import time
from collections.abc import Callable, Mapping
from typing import Any
from zlib import crc32

import msgspec

from cluster.api import compression
from cluster.api.connection import Request, Response
from cluster.api.head_cache import MAX_BODY_BYTES
from cluster.api.injection import FrontFaults
from cluster.api.metrics import RouterMetrics
from cluster.api.seen import SeenRequests
from cluster.contract.store import Item, ItemKey, ReadAnswer, Store, StoreError, Table, Via
from cluster.model.attributes import MAX_PARTITION_KEY_BYTES, MAX_SORT_KEY_BYTES, check_index_keys, check_item
from cluster.model.errors import ApiError

type Then = Callable[[bytes | None], None]
"""A callback that takes the response's bytes, or None to fall back to the general path."""
_JSON = "application/x-amz-json-1.0"
_ID_BITS = 208  # a request id has 52 hexadecimal digits
_StringAttributes = dict[str, dict[str, str]]


class _Get(msgspec.Struct, rename="pascal", forbid_unknown_fields=True, gc=False):
    table_name: str
    key: _StringAttributes
    consistent_read: bool = False


class _Put(msgspec.Struct, rename="pascal", forbid_unknown_fields=True, gc=False):
    table_name: str
    item: dict[str, Any]


_PREFIX = "DynamoDB_20120810."
_DECODERS: dict[str, Callable[[bytes], _Get | _Put]] = {
    f"{_PREFIX}GetItem": msgspec.json.Decoder(_Get).decode,
    f"{_PREFIX}PutItem": msgspec.json.Decoder(_Put).decode,
}
_encode = msgspec.json.Encoder().encode


class FastPath:
    """The fast path of one request router.

    ``authenticate`` raises ApiError unless a signature is acceptable. ``refusal`` takes a request, its table,
    the store's error and the request's id, and returns the API error and its response. ``seen`` records recent requests
    so that their outcomes can be looked up.
    """

    def __init__(
        self,
        *,
        router: str,
        store: Store,
        authenticate: Callable[[Request], None],
        faults: FrontFaults,
        metrics: RouterMetrics,
        seen: SeenRequests,
        endpoint_by_host: Mapping[str, str],
        refusal: Callable[[Request, str, StoreError, int], tuple[ApiError, Response]],
    ) -> None:
        self._router, self._store, self._authenticate, self._faults = router, store, authenticate, faults
        self._metrics, self._seen, self._endpoint_by_host, self._refusal = metrics, seen, endpoint_by_host, refusal
        self._head = b""
        self._head_second = 0
        self._via_headers: dict[Via, bytes] = {}
        """The encoded headers that name a storage node and partition, cached."""

    def begin(self, request: Request, then: Then) -> None:
        """Start serving a request, and call ``then`` now or later. A request that falls back has had no effect."""
        now = time.time()
        parsed = self._parse(request) if self._faults.quiet else None
        table = None if parsed is None else self._store.known(parsed.table_name)
        if parsed is None or table is None:
            then(None)
        elif isinstance(parsed, _Get):
            self._begin_get(request, table, parsed, now, then)
        else:
            self._begin_put(request, table, parsed.item, now, then)

    def _parse(self, request: Request) -> _Get | _Put | None:
        """Parse and authorize the request, if it is simple enough for the fast path."""
        headers, body = request.headers, request.body
        decode = _DECODERS.get(headers.get("x-amz-target", ""))
        usual = headers.get("content-type") == _JSON and request.target == "/" and request.method == "POST"
        if (
            decode is None
            or not usual
            or len(body) > MAX_BODY_BYTES
            or "origin" in headers  # only the general path adds CORS headers
            or "content-encoding" in headers
        ):
            return None
        try:
            parsed = decode(body)
            self._authenticate(request)
        except ApiError, msgspec.MsgspecError, UnicodeDecodeError:
            return None  # the general path serves the request, or reports its error
        return parsed

    def _begin_get(self, request: Request, table: Table, parsed: _Get, now: float, then: Then) -> None:
        key = _key(table, parsed.key)
        key_attribute_count = 1 if table.range_key is None else 2
        if key is None or len(parsed.key) != key_attribute_count:
            then(None)
            return
        strong = parsed.consistent_read
        kind = "strong_read" if strong else "eventual_read"
        in_flight = _InFlight(self, request, table.name, kind, then, random.getrandbits(_ID_BITS), time.perf_counter())
        self._seen.arrived(in_flight.id, request.headers.get("amz-sdk-invocation-id", ""), now)
        self._store.begin_read(table, key, strong=strong, then=in_flight.read)

    def _begin_put(self, request: Request, table: Table, given: Item, now: float, then: Then) -> None:
        try:
            item = check_item(given)
            if table.indexes:
                check_index_keys(table, item)
        except ApiError:
            then(None)
            return
        if (key := _key(table, item)) is None:
            then(None)
            return
        in_flight = _InFlight(
            self, request, table.name, "write", then, random.getrandbits(_ID_BITS), time.perf_counter()
        )
        self._seen.arrived(in_flight.id, request.headers.get("amz-sdk-invocation-id", ""), now)
        self._store.begin_put(table, key, item, then=in_flight.written)

    def answered(self, in_flight: _InFlight, outcome: str, status: int, error: str) -> None:
        """Record a finished request in the metrics and among the recent requests. ``error`` is "" on success."""
        took = time.perf_counter() - in_flight.started
        host = in_flight.request.headers.get("host", "").partition(":")[0]
        endpoint = self._endpoint_by_host.get(host, in_flight.request.endpoint)
        self._metrics.answered(in_flight.table, in_flight.kind, endpoint, outcome, took)
        self._seen.answered(in_flight.id, status, error, took)

    def withdraw(self, in_flight: _InFlight) -> None:
        """Forget a request that falls back. The general path will record it again."""
        self._seen.withdraw(in_flight.id)

    def refused(self, in_flight: _InFlight, error: StoreError) -> bytes:
        """Count a failed request, and return its encoded response."""
        api_error, response = self._refusal(in_flight.request, in_flight.table, error, in_flight.id)
        self.answered(in_flight, api_error.meaning.outcome.value, api_error.meaning.status, api_error.name)
        return response.wire(keep=True)

    def succeeded(self, in_flight: _InFlight, body: bytes, via: Via) -> bytes:
        """Count a successful request, and return its encoded response."""
        self.answered(in_flight, "success", 200, "")
        headers = self._via_headers.get(via)
        if headers is None:
            headers = self._via_headers[via] = f"x-replica: {via.node}\r\nx-partition: {via.partition}\r\n".encode(
                "latin-1"
            )
        if len(body) >= compression.SMALLEST_BYTES and compression.accepts_gzip(in_flight.request.headers):
            body = compression.deflated(body)
            headers += b"Content-Encoding: gzip\r\n"
        return b"%bx-amzn-RequestId: %052X\r\nx-amz-crc32: %d\r\n%bContent-Length: %d\r\n\r\n%b" % (
            self._common_head(), in_flight.id, crc32(body), headers, len(body), body,
        )  # fmt: skip

    def _common_head(self) -> bytes:
        """Return the first bytes that all responses of one second share."""
        second = int(time.time())
        if self._head_second != second:
            date = time.strftime("%a, %d %b %Y %H:%M:%S GMT", time.gmtime(second))
            text = (
                f"HTTP/1.1 200 OK\r\nContent-Type: {_JSON}\r\nx-router: {self._router}\r\n"
                f"x-fivenines-version: {self._metrics.own_version}\r\nDate: {date}\r\n"
            )
            self._head = text.encode("latin-1")
            self._head_second = second
        return self._head


class _InFlight(msgspec.Struct):
    """A request that waits for the store. ``kind`` is its class in the metrics. A result of None makes it fall back."""

    _fast_path: FastPath
    request: Request
    table: str
    kind: str
    _then: Then
    id: int
    started: float

    def read(self, result: ReadAnswer | StoreError | None) -> None:
        """Handle the result of a read."""
        if isinstance(result, ReadAnswer):
            body = b"{}" if result.item is None else _encode({"Item": result.item})
            self._then(self._fast_path.succeeded(self, body, result.via))
        else:
            self._fail_or_fall_back(result)

    def written(self, result: Via | StoreError | None) -> None:
        """Handle the result of a put."""
        if isinstance(result, Via):
            self._then(self._fast_path.succeeded(self, b"{}", result))
        else:
            self._fail_or_fall_back(result)

    def _fail_or_fall_back(self, result: StoreError | None) -> None:
        if result is None:
            self._fast_path.withdraw(self)
            self._then(None)
        else:
            self._then(self._fast_path.refused(self, result))


def _key(table: Table, given: Mapping[str, Any]) -> ItemKey | None:
    """Return the key in the attributes ``given``, or None unless it consists of strings of a valid length."""
    hash_key, range_key = table.hash_key, table.range_key
    partition_key = _text(given, hash_key.name) if hash_key.type == "S" else b""
    if not 0 < len(partition_key) <= MAX_PARTITION_KEY_BYTES:
        return None
    if range_key is None:
        return ItemKey(partition_key)
    sort_key = _text(given, range_key.name) if range_key.type == "S" else b""
    if not 0 < len(sort_key) <= MAX_SORT_KEY_BYTES:
        return None
    return ItemKey(partition_key, sort_key)


def _text(given: Mapping[str, Any], name: str) -> bytes:
    """Return a string attribute in UTF-8, or empty bytes if it is missing or not a string."""
    value = given.get(name)
    return value.get("S", "").encode() if value is not None and len(value) == 1 else b""
