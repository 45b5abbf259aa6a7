"""Count requests inside a client program, and post them to the collector every second from a thread (shell).

The recorder never raises into the program or blocks it: counting only holds a lock for microseconds. While the
collector is unreachable, counts accumulate by second and :class:`CountKey`, up to a limit. Requests beyond the limit
are reported as unobserved (neither good nor bad). The module is cheap to import, as it needs only the standard library
and :mod:`collector.clients.vocabulary`.
"""

import atexit
import http.client
import json
import logging
import os
import threading
import time
import urllib.parse
import uuid
import weakref
from dataclasses import dataclass
from typing import Any

from fivenines_core.io.certificates import verifying_context
from fivenines_core.wire.categories import LATENCY_BOUNDS_MS, Level, OperationClass, Outcome, bucket_of

logger = logging.getLogger("fivenines.customer")

BUFFER_ENTRIES_MAX = 5_000
"""The maximum number of (second, key) entries in the buffer. A collector accepts 10,000 of them per batch."""
FAILURES_MAX = 500
"""The maximum number of buffered failures that keep their details. Further ones are only counted."""
CLOSE_SECONDS = 2.0
_REFUSED_STATUS = frozenset({400, 413, 415, 422})
"""Statuses that reject a batch permanently. After any other failure the same batch is sent again."""

type Failure = dict[str, Any]
"""The JSON of an :class:`~fivenines_core.wire.observation.Observation`, which itself would need msgspec."""


@dataclass(frozen=True, slots=True)
class CountKey:
    """The dimensions by which requests are counted. ``endpoint`` is the name configured for the endpoint, if any."""

    operation: OperationClass
    table: str
    level: Level
    endpoint: str | None = None


class _BufferedCounts:
    __slots__ = ("counts", "failures", "latency")

    def __init__(self) -> None:
        self.counts: dict[Outcome, int] = {}
        self.latency: list[int] = []
        self.failures: list[Failure] = []


class Recorder:
    """Buffers and sends one customer's counts. It is thread-safe, and after a fork the child counts separately.

    ``customer`` is the name shown in statistics and reports. ``collector`` is the collector's base URL, and ``token``
    its bearer token if it needs one. ``zone`` is the zone this program runs in ("" if unknown), and ``seconds`` the
    time between batches. The attribute ``refused`` counts batches that the collector rejected permanently.
    """

    def __init__(
        self, customer: str, collector: str = "http://127.0.0.1:8081", *, token: str | None = None, zone: str = "",
        seconds: float = 1.0,
    ) -> None:  # fmt: skip
        self._customer, self._zone, self._interval_seconds = customer, zone, seconds
        self._url = urllib.parse.urlsplit(collector)
        if self._url.scheme not in ("http", "https") or not self._url.hostname:
            raise ValueError(f"collector: {collector!r} is not a base URL such as http://127.0.0.1:8081")
        self._headers = {"Content-Type": "application/json", **({"Authorization": f"Bearer {token}"} if token else {})}
        self._reset()
        atexit.register(self.close)
        if hasattr(os, "register_at_fork"):
            weak_self = weakref.ref(self)
            os.register_at_fork(after_in_child=lambda: _reset_after_fork(weak_self()))

    def _reset(self) -> None:
        """Start with empty counts, no thread, and a new random id (``boot``) under which batches are numbered."""
        self._lock = threading.Lock()
        self._wake = threading.Event()
        self._buffer: dict[tuple[int, CountKey], _BufferedCounts] = {}
        self._failure_details_count = 0
        self._lost: dict[OperationClass, int] = {}
        self._boot_id, self._sequence = uuid.uuid4().hex, 0
        self._in_flight: bytes | None = None
        self._thread: threading.Thread | None = None
        self._stop_at: float | None = None
        self.refused = 0

    # --- in the program's threads -----------------------------------------------------------------------------------------

    def count(
        self,
        key: CountKey,
        at: float,
        outcome: Outcome,
        latency_ms: float | None = None,
        failure: Failure | None = None,
    ) -> None:
        """Count one attempt or call that began at ``at`` (UTC epoch seconds)."""
        with self._lock:
            entry = self._buffer.get((int(at), key))
            if entry is None:
                if len(self._buffer) >= BUFFER_ENTRIES_MAX:
                    self._lost[key.operation] = self._lost.get(key.operation, 0) + 1
                    return
                entry = self._buffer[int(at), key] = _BufferedCounts()
            entry.counts[outcome] = entry.counts.get(outcome, 0) + 1
            if outcome is Outcome.SUCCESS and latency_ms is not None:
                entry.latency = entry.latency or [0] * (len(LATENCY_BOUNDS_MS) + 1)
                entry.latency[bucket_of(latency_ms)] += 1
            if failure is not None and self._failure_details_count < FAILURES_MAX:
                self._failure_details_count += 1
                entry.failures.append(failure)
            if self._thread is None and self._stop_at is None:
                self._thread = threading.Thread(target=self._run, name="fivenines-customer", daemon=True)
                self._thread.start()

    def close(self, seconds: float = CLOSE_SECONDS) -> None:
        """Send the remaining counts, and give up after ``seconds``. This is called automatically at exit."""
        with self._lock:
            self._stop_at = time.monotonic() + seconds
            thread = self._thread
        self._wake.set()
        if thread is not None and thread is not threading.current_thread():
            thread.join(seconds)

    # --- on the recorder's own thread ---------------------------------------------------------------------------------------

    def _run(self) -> None:
        while True:
            is_closing = self._wake.wait(self._interval_seconds)
            try:
                done = self._send()
            except Exception:
                logger.debug("counts were not sent", exc_info=True)
                done = False
            if is_closing and (done or self._is_idle() or time.monotonic() >= (self._stop_at or 0.0)):
                return
            if is_closing:
                time.sleep(0.05)

    def _is_idle(self) -> bool:
        with self._lock:
            return not self._buffer and self._in_flight is None

    def _send(self) -> bool:
        """Send everything counted so far. Return False if a batch has to be retried."""
        while True:
            if self._in_flight is None:
                self._in_flight = self._encode_next_batch()
            if self._in_flight is None:
                return True
            if not self._post(self._in_flight):
                return False
            self._in_flight = None

    def _encode_next_batch(self) -> bytes | None:
        with self._lock:
            entries, lost = self._buffer, self._lost
            if not entries:
                return None
            self._buffer = {}
            self._lost = {}
            self._failure_details_count = 0
        self._sequence += 1
        now = time.time()
        readings = [self._encode_reading(at, key, entry) for (at, key), entry in entries.items()]
        batch = {
            "host": self._customer,
            "zone": self._zone,
            "boot": self._boot_id,
            "sequence": self._sequence,
            "sent_at": now,
            "readings": readings,
            "unobserved": [_encode_unobserved(operation, count, int(now)) for operation, count in lost.items()],
        }
        return json.dumps(batch, separators=(",", ":")).encode()

    def _encode_reading(self, at: int, key: CountKey, entry: _BufferedCounts) -> dict[str, Any]:
        series = {
            "vantage": "customer",
            "host": self._customer,
            "zone": self._zone,
            "operation": key.operation,
            "table": key.table,
            "endpoint": key.endpoint,
            "level": key.level,
        }
        return {
            "series": series,
            "at": at,
            "counts": entry.counts,
            "latency": entry.latency,
            "failures": entry.failures,
        }

    def _post(self, body: bytes) -> bool:
        """Post a batch. Return True if it needs no retry, having been accepted or permanently rejected."""
        host, port = self._url.hostname or "", self._url.port
        connection = (
            http.client.HTTPSConnection(host, port, timeout=5.0, context=verifying_context(None))
            if self._url.scheme == "https"
            else http.client.HTTPConnection(host, port, timeout=5.0)
        )
        try:
            connection.request("POST", f"{self._url.path.rstrip('/')}/v1/batches", body, self._headers)
            response = connection.getresponse()
            detail = response.read(300)
        except OSError, http.client.HTTPException:
            return False
        finally:
            connection.close()
        if response.status in _REFUSED_STATUS:
            self.refused += 1
            logger.warning("the collector refused counts of %s: %d %r", self._customer, response.status, detail)
        return response.status == 200 or response.status in _REFUSED_STATUS


def _reset_after_fork(recorder: Recorder | None) -> None:
    """Reset the recorder in a forked child, since the parent reports the counts from before the fork."""
    if recorder is not None:
        recorder._reset()


def _encode_unobserved(operation: OperationClass, count: int, at: int) -> dict[str, Any]:
    return {
        "endpoint": "hook",
        "connection": "pooled",
        "operation": operation,
        "at": at,
        "count": count,
        "reason": "hook_overflow",
    }
