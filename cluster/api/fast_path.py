"""The simplest requests, which are nearly all: one item is read by its key, or put as it is. Answered without a task, in a fraction of the time (shell).

What is taken here gets the same answer as from :class:`cluster.api.front.Front`'s long way, which serves everything: an unusual field,
a key that is no text, a signature that is not true, a fault that is installed or a leader that is not known send a request there.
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
from cluster.api.signature import Claim
from cluster.contract.store import Item, ItemKey, ReadAnswer, Store, StoreError, Table, Via
from cluster.model.attributes import MAX_PARTITION_KEY_BYTES, MAX_SORT_KEY_BYTES, check_index_keys, check_item
from cluster.model.errors import ApiError

Then = Callable[[bytes | None], None]
_JSON = "application/x-amz-json-1.0"
_ID_BITS = 208
_Texts = dict[str, dict[str, str]]


class _Get(msgspec.Struct, rename="pascal", forbid_unknown_fields=True, gc=False):
    table_name: str
    key: _Texts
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
    """Of one router. ``verify`` None: signatures are not looked at; ``refusal``: what the customer is told of an error."""

    def __init__(
        self,
        *,
        router: str,
        store: Store,
        verify: Callable[[Mapping[str, str], bytes, float], Claim] | None,
        faults: FrontFaults,
        metrics: RouterMetrics,
        seen: SeenRequests,
        endpoint_by_host: Mapping[str, str],
        refusal: Callable[[Request, str, StoreError, int], tuple[ApiError, Response]],
    ) -> None:
        self._router, self._store, self._verify, self._faults = router, store, verify, faults
        self._metrics, self._seen, self._endpoint_by_host, self._refusal = metrics, seen, endpoint_by_host, refusal
        self._head = (0, b"")
        self._places: dict[Via, bytes] = {}

    def begin(self, request: Request, then: Then) -> None:
        """Answer, perhaps at once; ``then`` hears None when the request has to go the long way: nothing was done then."""
        now = time.time()
        asked = self._read(request, now) if self._faults.quiet else None
        table = None if asked is None else self._store.known(asked.table_name)
        if asked is None or table is None:
            then(None)
        elif isinstance(asked, _Get):
            self._begin_get(request, table, asked, now, then)
        else:
            self._begin_put(request, table, asked.item, now, then)

    def _read(self, request: Request, now: float) -> _Get | _Put | None:
        """Parse and authorize the request, if it is simple enough for the fast path."""
        headers, body = request.headers, request.body
        decode = _DECODERS.get(headers.get("x-amz-target", ""))
        usual = headers.get("content-type") == _JSON and request.target == "/" and request.method == "POST"
        if (
            decode is None
            or not usual
            or len(body) > MAX_BODY_BYTES
            or "origin" in headers
            or "content-encoding" in headers
        ):
            return None
        try:
            asked = decode(body)
            if self._verify is not None:
                self._verify(headers, body, now)
        except (ApiError, msgspec.MsgspecError, UnicodeDecodeError):
            return None
        return asked

    def _begin_get(self, request: Request, table: Table, asked: _Get, now: float, then: Then) -> None:
        key = _key(table, asked.key)
        if key is None or len(asked.key) != 1 + (table.range_key is not None):
            then(None)
            return
        strong = asked.consistent_read
        kind = "strong_read" if strong else "eventual_read"
        under_way = _UnderWay(self, request, table.name, kind, then, random.getrandbits(_ID_BITS), time.perf_counter())
        self._seen.arrived(under_way.id, request.headers.get("amz-sdk-invocation-id", ""), now)
        self._store.begin_read(table, key, strong=strong, then=under_way.read)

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
        under_way = _UnderWay(
            self, request, table.name, "write", then, random.getrandbits(_ID_BITS), time.perf_counter()
        )
        self._seen.arrived(under_way.id, request.headers.get("amz-sdk-invocation-id", ""), now)
        self._store.begin_put(table, key, item, then=under_way.written)

    def answered(self, done: "_UnderWay", outcome: str, status: int, error: str) -> None:
        """Count a request."""
        took = time.perf_counter() - done.started
        host = done.request.headers.get("host", "").partition(":")[0]
        endpoint = self._endpoint_by_host.get(host, done.request.endpoint)
        self._metrics.answered(done.table, done.kind, endpoint, outcome, took)
        self._seen.answered(done.id, status, error, took)

    def withdraw(self, done: "_UnderWay") -> None:
        """Nothing came of it; the long way counts it."""
        self._seen.withdraw(done.id)

    def refused(self, done: "_UnderWay", error: StoreError) -> bytes:
        """The answer that says so."""
        told, response = self._refusal(done.request, done.table, error, done.id)
        self.answered(done, told.meaning.outcome.value, told.meaning.status, told.name)
        return response.wire(keep=True)

    def good(self, done: "_UnderWay", body: bytes, via: Via) -> bytes:
        """The answer as it is sent."""
        self.answered(done, "success", 200, "")
        place = self._places.get(via)
        if place is None:
            place = self._places[via] = f"x-replica: {via.node}\r\nx-partition: {via.partition}\r\n".encode("latin-1")
        if len(body) >= compression.SMALLEST_BYTES and compression.accepts_gzip(done.request.headers):
            body, place = compression.deflated(body), place + b"Content-Encoding: gzip\r\n"
        return b"%bx-amzn-RequestId: %052X\r\nx-amz-crc32: %d\r\n%bContent-Length: %d\r\n\r\n%b" % (
            self._common(), done.id, crc32(body), place, len(body), body,
        )  # fmt: skip

    def _common(self) -> bytes:
        """Return the first bytes that all responses of one second share."""
        second = int(time.time())
        if self._head[0] != second:
            date = time.strftime("%a, %d %b %Y %H:%M:%S GMT", time.gmtime(second))
            text = (
                f"HTTP/1.1 200 OK\r\nContent-Type: {_JSON}\r\nx-router: {self._router}\r\n"
                f"x-fivenines-version: {self._metrics.own_version}\r\nDate: {date}\r\n"
            )
            self._head = second, text.encode("latin-1")
        return self._head[1]


class _UnderWay(msgspec.Struct):
    """A request that waits for the store."""

    _fast_path: FastPath
    request: Request
    table: str
    kind: str
    _then: Then
    id: int
    started: float

    def read(self, came: ReadAnswer | StoreError | None) -> None:
        """Handle the result of a read."""
        if isinstance(came, ReadAnswer):
            body = b"{}" if came.item is None else _encode({"Item": came.item})
            self._then(self._fast_path.good(self, body, came.via))
        else:
            self._otherwise(came)

    def written(self, came: Via | StoreError | None) -> None:
        """Handle the result of a put."""
        if isinstance(came, Via):
            self._then(self._fast_path.good(self, b"{}", came))
        else:
            self._otherwise(came)

    def _otherwise(self, came: StoreError | None) -> None:
        if came is None:
            self._fast_path.withdraw(self)
            self._then(None)
        else:
            self._then(self._fast_path.refused(self, came))


def _key(table: Table, given: Mapping[str, Any]) -> ItemKey | None:
    """The key among the attributes ``given``, if it is all texts of a proper length; else the long way says what is wrong with it."""
    hash_, range_ = table.hash_key, table.range_key
    partition_key = _text(given, hash_.name) if hash_.type == "S" else b""
    if not 0 < len(partition_key) <= MAX_PARTITION_KEY_BYTES:
        return None
    if range_ is None:
        return ItemKey(partition_key)
    sort_key = _text(given, range_.name) if range_.type == "S" else b""
    if not 0 < len(sort_key) <= MAX_SORT_KEY_BYTES:
        return None
    return ItemKey(partition_key, sort_key)


def _text(given: Mapping[str, Any], name: str) -> bytes:
    value = given.get(name)
    return value.get("S", "").encode() if value is not None and len(value) == 1 else b""
