"""``GET /v1/asks``: canaries long-poll here for requests to confirm a failure seen in another zone (shell).

:mod:`collector.api.confirmation_requests` decides which failures get such a request (an "ask" on the wire).
"""

import time
from collections.abc import Callable, Iterator

from aiohttp import web
from prometheus_client import CollectorRegistry
from prometheus_client.core import CounterMetricFamily
from prometheus_client.metrics_core import Metric
from prometheus_client.registry import Collector

from collector.api.confirmation_requests import ConfirmationBoard
from collector.api.parameters import QueryError
from collector.ingest.submission import Submission
from fivenines_core.io.responses import json_response
from fivenines_core.io.tasks import Signal
from fivenines_core.wire.codec import Batch
from fivenines_core.wire.confirmation import WAIT_SECONDS_MAX, ConfirmationRequest, ConfirmationRequests

type Listener = Callable[[ConfirmationRequests], None]


class ConfirmationApi(Collector):
    """Creates confirmation requests from stored batches, and wakes the canaries that are waiting for them."""

    def __init__(self, per_minute: int, registry: CollectorRegistry, clock: Callable[[], float] = time.time) -> None:
        self._clock = clock
        self._request_board = ConfirmationBoard(per_minute, int(clock() * 1000))
        self._new_requests = Signal()
        self._listeners: list[Listener] = []
        registry.register(self)

    def collect(self) -> Iterator[Metric]:
        """Yield the counter of confirmation requests by result, for prometheus_client."""
        family = CounterMetricFamily(
            "collector_confirm_asks",
            "Failures eligible for confirmation from other zones, by result.",
            labels=("result",),
        )
        for result, count in self._request_board.counts.items():
            family.add_metric((result,), count)
        yield family

    def add_listener(self, listener: Listener) -> None:
        """Register a callback for new confirmation requests."""
        self._listeners.append(listener)

    def on_stored(self, submission: Submission, _received_at: float) -> None:
        """Publish the confirmation requests that follow from a newly stored batch.

        This uses the current time rather than ``received_at``. After the clock is set back a little, the feed's time
        stays ahead of it, and could make fresh failures look old.
        """
        requests: tuple[ConfirmationRequest, ...] = (
            self._request_board.create_requests(submission, self._clock()) if isinstance(submission, Batch) else ()
        )
        if not requests:
            return
        self._new_requests.fire()
        for listener in self._listeners:
            listener(ConfirmationRequests(self._request_board.last, requests))

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Register ``GET /v1/asks``."""
        router.add_get("/v1/asks", self._get)

    async def _get(self, request: web.Request) -> web.Response:
        """List the requests after the number ``after``. Without it, return at once with the number to poll from."""
        after, wait = parse_number(request, "after"), min(parse_number(request, "wait") or 0, WAIT_SECONDS_MAX)
        pending = self._request_board.list_after(
            self._request_board.last if after is None else int(after), self._clock()
        )
        if after is not None and not pending.asks and wait:
            await self._new_requests.wait(wait)
            pending = self._request_board.list_after(int(after), self._clock())
        return json_response(pending)


def parse_number(request: web.Request, name: str) -> float | None:
    """Return a query parameter that is a number from 0 on, or None if it is absent; raises :class:`QueryError`."""
    text = request.query.get(name)
    if text is None:
        return None
    try:
        number = float(text)
    except ValueError:
        number = -1.0
    if not 0 <= number < 2**53:
        raise QueryError(f"{name}: {text!r}, expected a number from 0 on")
    return number
