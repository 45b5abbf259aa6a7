"""Decide which failures canaries in other zones are asked to confirm, and limit the rate of such requests (pure).

A cell (endpoint × operation × connection) gets a confirmation request (an :class:`Ask`) on its first failure, and
another ``AGAIN_SECONDS`` later if it still fails. There is none for old failures, for failures seen by a host that has
declared itself untrusted, or for the results of confirmation probes, so one request never triggers another. The reasons
are in ``docs/internals/decisions/0025-confirm-burst.md``.
"""

from collections import deque
from collections.abc import Iterator

from fivenines_core.wire.codec import Batch
from fivenines_core.wire.confirmation import Ask, Asks
from fivenines_core.wire.observation import Connection, Level, Observation, OperationClass, Vantage

AGAIN_SECONDS = 10.0
OLD_SECONDS = 5.0
"""The maximum age of a failure (an older one was delayed in a canary's spool) and of a request that is still useful."""
KEPT_MAX = 256
CELLS_MAX = 10_000
MINUTE_SECONDS = 60.0

AskedCell = tuple[str, OperationClass, Connection]


class Board:
    """The recent confirmation requests and their rate limits.

    ``per_minute`` limits the requests for one endpoint; 0 disables them. Request numbers continue from ``first``, which
    must exceed those of any earlier process run, for example the time in milliseconds.
    """

    def __init__(self, per_minute: int, first: int) -> None:
        self._per_minute = per_minute
        self.last = first
        """The number of the newest request."""
        self._kept: deque[Ask] = deque(maxlen=KEPT_MAX)
        self._asked_at: dict[AskedCell, float] = {}
        self._spent: dict[str, deque[float]] = {}
        self._recused: set[str] = set()
        self.counts = dict.fromkeys(("asked", "lately", "budget"), 0)
        """The eligible failures by result: requested (``asked``), too soon (``lately``) or over ``budget``."""

    def hear(self, batch: Batch, at: float) -> tuple[Ask, ...]:
        """Create and return the confirmation requests for the failures in a batch received at ``at``."""
        if batch.health is not None:
            (self._recused.add if batch.health.recused else self._recused.discard)(batch.host)
        if not self._per_minute or batch.host in self._recused:
            return ()
        requests = tuple(self._ask(batch, failure, at) for failure in _news(batch, at) if self._may(failure, at))
        self._kept.extend(requests)
        return requests

    def _may(self, failure: Observation, at: float) -> bool:
        cell = (failure.endpoint, failure.operation, failure.connection)
        if at - self._asked_at.get(cell, float("-inf")) < AGAIN_SECONDS:
            self.counts["lately"] += 1
            return False
        if not self._within_budget(failure.endpoint, at):
            self.counts["budget"] += 1
            return False
        if len(self._asked_at) >= CELLS_MAX:
            self._asked_at.clear()
        self._asked_at[cell] = at
        self.counts["asked"] += 1
        return True

    def _within_budget(self, endpoint: str, at: float) -> bool:
        if len(self._spent) >= CELLS_MAX:
            self._spent.clear()
        request_times = self._spent.setdefault(endpoint, deque())
        while request_times and request_times[0] <= at - MINUTE_SECONDS:
            request_times.popleft()
        if len(request_times) >= self._per_minute:
            return False
        request_times.append(at)
        return True

    def _ask(self, batch: Batch, failure: Observation, at: float) -> Ask:
        self.last += 1
        return Ask(
            number=self.last,
            at=at,
            zone=batch.zone,
            host=batch.host,
            endpoint=failure.endpoint,
            operation=failure.operation,
            connection=failure.connection,
            partition=failure.partition,
            address=failure.address,
        )

    def after(self, number: int, at: float) -> Asks:
        """Return the requests after ``number`` that have not expired at ``at``."""
        return Asks(
            self.last,
            tuple(request for request in self._kept if request.number > number and at - request.at <= OLD_SECONDS),
        )


def _news(batch: Batch, at: float) -> Iterator[Observation]:
    """Yield the batch's recent failed canary attempts, leaving out confirmation probes."""
    for reading in batch.readings:
        if reading.series.vantage is Vantage.CANARY and reading.series.level is Level.ATTEMPT:
            for failure in reading.failures:
                if failure.outcome.is_bad and at - failure.at <= OLD_SECONDS:
                    yield failure
