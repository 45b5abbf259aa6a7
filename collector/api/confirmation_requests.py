"""Decide which failures canaries in other zones are asked to confirm, and limit the rate of such requests (pure).

A *cell* is one combination of check, operation and connection type. A cell's first failure creates a
:class:`ConfirmationRequest`. If the cell still fails ``AGAIN_SECONDS`` later, it gets another.

Old failures create no request, and neither do those of tables that an untrusted host has seen. Failed
confirmation probes of tables create none either, so such a request never triggers another. The reasons are in
``docs/internals/decisions/confirming-probes-are-only-evidence.md``.
"""

from collections import deque
from collections.abc import Iterable, Iterator

from fivenines_core.model.resources import is_check, trusted_readings
from fivenines_core.model.time_units import MINUTE_SECONDS
from fivenines_core.wire.categories import Connection, Level, OperationClass, Source
from fivenines_core.wire.codec import Batch
from fivenines_core.wire.confirmation import ConfirmationRequest, ConfirmationRequests
from fivenines_core.wire.observation import Observation
from fivenines_core.wire.series import Reading

AGAIN_SECONDS = 10.0
OLD_SECONDS = 5.0
"""The age beyond which a failure creates no request, and a request is no longer handed out.

A failure's age counts from the end of its probe. An older failure was delayed in a canary's send queue.
"""
PAGE_SIZE = 1_000
"""The maximum number of requests in one response, which must fit into the 1 MiB that a canary reads."""
CELLS_MAX = 10_000

type CellKey = tuple[str, OperationClass, Connection]


class ConfirmationBoard:
    """The recent confirmation requests and their rate limits.

    ``per_minute`` limits the requests for one check; 0 disables them. Request numbers continue from ``first``, which
    must exceed those of any earlier process run, for example the time in milliseconds.
    """

    def __init__(self, per_minute: int, first: int) -> None:
        self._per_minute = per_minute
        self.last = first
        """The number of the newest request."""
        self._recent: deque[ConfirmationRequest] = deque(maxlen=CELLS_MAX)
        """The unexpired requests. There is room for one per cell, so that a burst does not push out another service's."""
        self._requested_at: dict[CellKey, float] = {}
        self._request_times: dict[str, deque[float]] = {}
        self._untrusted_hosts: set[str] = set()
        self.counts = dict.fromkeys(("asked", "lately", "budget"), 0)
        """The eligible failures by result: requested (``asked``), too soon (``lately``) or over ``budget``."""

    def create_requests(self, batch: Batch, at: float) -> tuple[ConfirmationRequest, ...]:
        """Create and return the confirmation requests for the failures in a batch received at ``at``."""
        if batch.health is not None and batch.health.untrusted:
            self._untrusted_hosts.add(batch.host)
        elif batch.health is not None:
            self._untrusted_hosts.discard(batch.host)
        if not self._per_minute:
            return ()
        readings = trusted_readings(batch.readings, host_is_untrusted=batch.host in self._untrusted_hosts)
        requests = tuple(
            self._build_request(batch, failure, at)
            for failure in _select_recent_failures(readings, at)
            if self._pass_rate_limits(failure, at)
        )
        while self._recent and at - self._recent[0].at > OLD_SECONDS:
            self._recent.popleft()
        self._recent.extend(requests)
        return requests

    def _pass_rate_limits(self, failure: Observation, at: float) -> bool:
        cell = (failure.check, failure.operation, failure.connection)
        if at - self._requested_at.get(cell, float("-inf")) < AGAIN_SECONDS:
            self.counts["lately"] += 1
            return False
        if not self._spend_budget(failure.check, at):
            self.counts["budget"] += 1
            return False
        if len(self._requested_at) >= CELLS_MAX:
            self._requested_at.clear()
        self._requested_at[cell] = at
        self.counts["asked"] += 1
        return True

    def _spend_budget(self, check: str, at: float) -> bool:
        if len(self._request_times) >= CELLS_MAX:
            self._request_times.clear()
        request_times = self._request_times.setdefault(check, deque())
        while request_times and request_times[0] <= at - MINUTE_SECONDS:
            request_times.popleft()
        if len(request_times) >= self._per_minute:
            return False
        request_times.append(at)
        return True

    def _build_request(self, batch: Batch, failure: Observation, at: float) -> ConfirmationRequest:
        self.last += 1
        return ConfirmationRequest(
            number=self.last,
            at=at,
            zone=batch.zone,
            host=batch.host,
            check=failure.check,
            operation=failure.operation,
            connection=failure.connection,
            partition=failure.partition,
            address=failure.peer,
        )

    def list_after(self, number: int, at: float) -> ConfirmationRequests:
        """Return the first page of the requests after ``number`` that have not expired at ``at``."""
        pending = [request for request in self._recent if request.number > number and at - request.at <= OLD_SECONDS]
        page = tuple(pending[:PAGE_SIZE])
        return ConfirmationRequests(page[-1].number if len(pending) > PAGE_SIZE else self.last, page)


def _select_recent_failures(readings: Iterable[Reading], at: float) -> Iterator[Observation]:
    """Yield the recent failed canary attempts.

    Extra probes of a table are left out. Those of a check are not: one may be the first to find an outage, and each
    check's own rate limit bounds the requests that follow.
    """
    for reading in readings:
        series = reading.series
        if series.source is Source.CANARY and (series.level is Level.ATTEMPT or is_check(series.operation)):
            for failure in reading.failures:
                if failure.outcome.is_bad and at - (failure.at + failure.total_ms / 1000) <= OLD_SECONDS:
                    yield failure
