"""A router's record of recent requests, so that their outcomes can be looked up (pure).

It holds the requests in flight, the latest fast successes, and the latest failed or slow requests. The last two have
separate queues, so that many successes do not evict the failures. A request can be found by the id that the router gave
it, or by the client's ``amz-sdk-invocation-id``.

Every request is recorded and few are looked up, so recording takes under a microsecond and a lookup scans everything.
"""

import itertools
from collections import deque
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final

KEPT_GOOD = 8192
"""How many fast successes are kept."""
KEPT_OTHERS = 8192
"""How many failed or slow requests are kept."""
SLOW_SECONDS = 0.5
IDS_MAX = 100
"""The most ids in one lookup."""
ID_LENGTH_MAX = 64
LOOKUPS_PER_SECOND = 10
"""The rate limit on lookups. Each costs the router about a millisecond."""

Entry = tuple[int, str, float, int, str, float]
"""The router's id, the client's id, arrival (UTC epoch seconds), HTTP status (0: in flight), error, and seconds taken."""
_ARRIVAL_COLUMN: Final = 2
_ROUTER_ID_DIGITS = 52
"""The length of a router's request id in hexadecimal, as clients see it in ``x-amzn-RequestId``."""


@dataclass(frozen=True, slots=True)
class Found:
    """A request that a lookup found. ``status`` is 0 while it is in flight, and ``error`` is empty on success."""

    id: str
    at: float
    status: int
    error: str
    duration_ms: float


@dataclass(frozen=True, slots=True)
class Remembered:
    """The result of a lookup. Requests that arrived before ``since`` may have been forgotten."""

    since: float
    found: tuple[Found, ...]


class SeenRequests:
    """The recent requests of one router. Times are by its wall clock."""

    def __init__(self, now: float) -> None:
        self._in_flight: dict[int, tuple[str, float]] = {}
        self._good: deque[Entry] = deque(maxlen=KEPT_GOOD)
        self._failed_or_slow: deque[Entry] = deque(maxlen=KEPT_OTHERS)
        self._began = now
        self._second, self._lookups = 0, 0

    def arrived(self, request_id: int, client_id: str, at: float) -> None:
        """Record that a request has arrived."""
        self._in_flight[request_id] = (client_id[:ID_LENGTH_MAX], at)

    def answered(self, request_id: int, status: int, error: str, seconds: float) -> None:
        """Record a request's outcome."""
        client_id, at = self._in_flight.pop(request_id)
        kept = self._good if status == 200 and seconds < SLOW_SECONDS else self._failed_or_slow
        kept.append((request_id, client_id, at, status, error, seconds))

    def withdraw(self, request_id: int) -> None:
        """Forget a request that leaves the fast path. The general path records it again under another id."""
        del self._in_flight[request_id]

    def admits(self, now: float) -> bool:
        """Count a lookup, and return True if it is within this second's limit."""
        if int(now) != self._second:
            self._second, self._lookups = int(now), 0
        self._lookups += 1
        return self._lookups <= LOOKUPS_PER_SECOND

    def find(self, ids: Iterable[str], now: float) -> Remembered:
        """Look up at most :data:`IDS_MAX` ids. A client's id matches every retry of its request."""
        wanted = set(itertools.islice(ids, IDS_MAX))
        router_ids = {int(text, 16): text for text in wanted if len(text) == _ROUTER_ID_DIGITS and _is_hex(text)}
        in_flight = (
            (request_id, client_id, at, 0, "", now - at) for request_id, (client_id, at) in self._in_flight.items()
        )
        found = [
            Found(router_ids.get(request_id) or client_id, at, status, error, round(seconds * 1000, 3))
            for request_id, client_id, at, status, error, seconds in itertools.chain(
                in_flight, self._good, self._failed_or_slow
            )
            if client_id in wanted or request_id in router_ids
        ]
        return Remembered(self._since(), tuple(sorted(found, key=lambda request: request.at)))

    def _since(self) -> float:
        """Return the time from which the record is complete. Only a full queue can have evicted a request."""
        queues = (self._good, self._failed_or_slow)
        oldest_arrivals = [queue[0][_ARRIVAL_COLUMN] for queue in queues if len(queue) == queue.maxlen]
        return max((self._began, *oldest_arrivals))


def _is_hex(text: str) -> bool:
    try:
        int(text, 16)
    except ValueError:
        return False
    return True
