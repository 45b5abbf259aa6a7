"""Work out what happened on the server side to a request that failed for its client (pure).

A router is a front-end server of the monitored database. The collector looks up failed requests there with ``GET
/requests?ids=…`` (:mod:`cluster.api.seen`), and this module compares the router's record with the client's. The result
distinguishes, for example, a request that never arrived from one whose response was lost.

The arrival time comes from the router's clock, and the times of sending and giving up come from the client's. If the
two clocks differ by more than the time between those events, a late request can be classified as on time, or the other
way round.
"""

from collections.abc import Iterable, Iterator
from enum import StrEnum

import msgspec

from fivenines_core.wire.categories import Level, Outcome, Source
from fivenines_core.wire.codec import Batch
from fivenines_core.wire.observation import Observation

CLOCK_SKEW_SECONDS = 1.0
"""A router's records must begin at least this long before a request was sent to prove that it never arrived."""


class ServerOutcome(StrEnum):
    """The outcome of a request according to the router (closed set)."""

    NOT_SEEN = "not_seen"
    """It never arrived."""
    SEEN_LATE = "seen_late"
    """It arrived after its client had given up."""
    SEEN_AND_FAILED = "seen_and_failed"
    """It arrived and got a 5xx response, or none so far."""
    SEEN_AND_REFUSED = "seen_and_refused"
    """It arrived and got a 4xx response, which includes throttling."""
    SEEN_AND_ANSWERED = "seen_and_answered"
    """It arrived and succeeded; the response was lost, late or wrong."""
    UNKNOWN = "unknown"
    """The router did not respond, or its records do not reach back far enough."""


class RouterRequest(msgspec.Struct, frozen=True):
    """One request as a router recorded it; ``status`` is 0 while it is still in progress."""

    id: str
    at: float
    status: int
    error: str = ""
    duration_ms: float = 0.0


class RouterReport(msgspec.Struct, frozen=True):
    """A router's response to a lookup: the matching requests (``found``).

    Its records are complete from ``since`` on.
    """

    since: float
    found: tuple[RouterRequest, ...] = ()


_decoder = msgspec.json.Decoder(RouterReport)


def decode(body: bytes) -> RouterReport | None:
    """Decode a router's response; return None if it is malformed."""
    try:
        return _decoder.decode(body)
    except msgspec.DecodeError, UnicodeDecodeError, RecursionError:
        return None


def select_traceable_failures(batch: Batch) -> Iterator[Observation]:
    """Yield the failures that can be looked up at a router: canary attempts with a request id and a known address."""
    for reading in batch.readings:
        if reading.series.source is Source.CANARY and reading.series.level is Level.ATTEMPT:
            for failure in reading.failures:
                is_traceable = failure.address and failure.request_id and _is_valid_request_id(failure.request_id)
                # A successful attempt is listed too if it carries a warning.
                if is_traceable and failure.outcome is not Outcome.SUCCESS:
                    yield failure


def _is_valid_request_id(request_id: str) -> bool:
    return len(request_id) <= 64 and request_id.isascii() and request_id.replace("-", "").isalnum()


def classify_request(failure: Observation, report: RouterReport | None) -> tuple[ServerOutcome, str]:
    """Return the server outcome of a failed request and a human-readable explanation."""
    if report is None:
        return ServerOutcome.UNKNOWN, "the router did not answer"
    request = _find_nearest(failure, (candidate for candidate in report.found if candidate.id == failure.request_id))
    if request is None:
        if report.since > failure.at - CLOCK_SKEW_SECONDS:
            return ServerOutcome.UNKNOWN, "the router's record of requests does not go back that far"
        return ServerOutcome.NOT_SEEN, ""
    after_ms = (request.at - failure.at) * 1000
    detail = f"arrived after {after_ms:.0f} ms, {request.status or 'under way'} {request.error}".strip()
    if after_ms > failure.total_ms:
        return ServerOutcome.SEEN_LATE, detail
    return _classify_status(request.status), f"{detail}, took {request.duration_ms:.0f} ms"


def _classify_status(status: int) -> ServerOutcome:
    if 400 <= status < 500:
        return ServerOutcome.SEEN_AND_REFUSED
    return ServerOutcome.SEEN_AND_ANSWERED if 200 <= status < 300 else ServerOutcome.SEEN_AND_FAILED


def _find_nearest(failure: Observation, requests: Iterable[RouterRequest]) -> RouterRequest | None:
    """Return the request that arrived closest to this attempt's start; all attempts of a call share one id."""
    return min(requests, key=lambda request: abs(request.at - failure.at), default=None)
