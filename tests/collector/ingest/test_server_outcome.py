"""Matching a failed request with the outcome that its router recorded."""

import asyncio
import json
import time
from collections.abc import Callable
from typing import Any

import pytest
from aiohttp import web

from collector.config import CollectorConfig, ScrapeTarget
from collector.ingest.server_outcome import (
    RouterReport,
    RouterRequest,
    ServerOutcome,
    classify_request,
    decode,
    select_traceable_failures,
)
from collector.scrape import server_outcomes as joiner
from fivenines_core.wire.categories import Level, Outcome
from fivenines_core.wire.series import Reading
from tests.collector.samples import make_batch, make_failure, make_series, running
from tests.ports import free_port

AT = 1000.0


def fate(found: list[RouterRequest] | None, *, since: float = 0.0, total_ms: float = 2000.0) -> ServerOutcome:
    one = make_failure(AT, request_id="mine", address="az1-router-1", total_ms=total_ms)
    return classify_request(one, None if found is None else RouterReport(since, tuple(found)))[0]


@pytest.mark.parametrize(
    ("after", "status", "expected"),
    [
        (0.1, 200, ServerOutcome.SEEN_AND_ANSWERED),
        (0.1, 400, ServerOutcome.SEEN_AND_REFUSED),
        (0.1, 500, ServerOutcome.SEEN_AND_FAILED),
        (0.1, 0, ServerOutcome.SEEN_AND_FAILED),
        (2.5, 200, ServerOutcome.SEEN_LATE),
        (2.5, 0, ServerOutcome.SEEN_LATE),
    ],
)
def test_a_recorded_request_has_an_outcome(after: float, status: int, expected: ServerOutcome) -> None:
    """It depends on when the request arrived, and then on its response."""
    assert fate([RouterRequest("other", AT, 500), RouterRequest("mine", AT + after, status)]) is expected


def test_not_seen_is_distinguished_from_unknown() -> None:
    """A request counts as not seen only if the router responds and its record reaches back far enough."""
    assert fate([]) is ServerOutcome.NOT_SEEN
    assert fate([], since=AT) is ServerOutcome.UNKNOWN
    assert fate(None) is ServerOutcome.UNKNOWN
    assert fate([RouterRequest("mine", AT, 200)], since=AT + 5) is ServerOutcome.SEEN_AND_ANSWERED


def test_the_nearest_of_a_calls_attempts_is_matched() -> None:
    """An SDK sends the same id with each."""
    assert fate(
        [RouterRequest("mine", AT - 5, 500), RouterRequest("mine", AT + 0.01, 200), RouterRequest("mine", AT + 6, 400)]
    ) is (ServerOutcome.SEEN_AND_ANSWERED)


@pytest.mark.parametrize("body", [b"", b"{}", b"[]", b"\xff", b'{"since": "x"}', b"[" * 100_000])
def test_an_invalid_response_is_not_read_as_not_seen(body: bytes) -> None:
    assert decode(body) is None


def test_only_single_attempts_that_were_sent_are_looked_up() -> None:
    """Calls, customers' requests, and attempts without a valid id or a router are skipped."""
    named: dict[str, Any] = {"request_id": "ab-12", "address": "r"}
    failures = (
        make_failure(AT, **named),
        make_failure(AT, address="r"),
        make_failure(AT, request_id="x"),
        make_failure(AT, request_id="a&b=,", address="r"),
    )
    reading = Reading(series=make_series(), at=1000, counts={Outcome.TIMEOUT: 4}, failures=failures)
    call = Reading(series=make_series(level=Level.CALL), at=1000, counts={Outcome.TIMEOUT: 1}, failures=failures[:1])
    assert list(select_traceable_failures(make_batch(readings=(reading, call)))) == [failures[0]]


class FakeRouter:
    """Answers ``/requests`` from a list."""

    def __init__(self) -> None:
        self.port = free_port()
        self.found: list[dict[str, Any]] = []
        self.lookups: list[list[str]] = []

    async def requests(self, request: web.Request) -> web.Response:
        """Respond as a router does."""
        self.lookups.append(request.query["ids"].split(","))
        return web.Response(body=json.dumps({"since": 0.0, "found": self.found}))

    async def start(self) -> web.AppRunner:
        """Listening; clean it up."""
        application = web.Application()
        application.router.add_get("/requests", self.requests)
        runner = web.AppRunner(application, access_log=None, shutdown_timeout=0)
        await runner.setup()
        await web.TCPSite(runner, "127.0.0.1", self.port).start()
        return runner


@pytest.mark.slow
async def test_a_failure_is_shown_with_its_routers_outcome(
    config_of: Callable[..., CollectorConfig], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Each router gets one lookup. The outcomes are also in the feed, and are unknown for a dead router."""
    monkeypatch.setattr(joiner, "LOOKUP_DELAY_SECONDS", 0.0)
    router, now = FakeRouter(), time.time()
    targets = tuple(
        ScrapeTarget(name=name, zone="az1", role="router", url=f"http://127.0.0.1:{port}/metrics")
        for name, port in (("az1-router-1", router.port), ("az1-router-2", free_port()))
    )
    router.found = [{"id": "failed", "at": now, "status": 500, "error": "InternalServerError", "duration_ms": 3.5}]
    failures = tuple(
        make_failure(now + i / 1000, request_id=name, address=where, total_ms=500.0)
        for i, (name, where) in enumerate(
            [("failed", "az1-router-1"), ("lost", "az1-router-1"), ("dead", "az1-router-2"), (None, "az1-router-1")]
        )
    )
    reading = Reading(series=make_series(), at=int(now), counts={Outcome.UNREACHABLE: 4}, failures=failures)
    served = await router.start()
    async with running(config_of(scrape=targets)) as client:
        assert (await client.post(make_batch(readings=(reading,))))[0] == 200
        path = f"/v1/failures?start={now - 60}&end={now + 60}"
        async with asyncio.timeout(10):
            while sum(row["fate"] is not None for row in (await client.get(path))[1]) < 3:
                await asyncio.sleep(0.05)
        rows = (await client.get(path))[1]
        page = (await client.get("/metrics"))[1]
        reported: list[dict[str, Any]] = []
        async with asyncio.timeout(10):
            while len(reported) < 3:
                feed = (await client.get("/v1/feed?after=0&limit=100&wait=1"))[1]
                reported = [one for entry in feed for one in entry["fates"]]
    await served.cleanup()
    assert [row["fate"] for row in rows] == ["seen_and_failed", "not_seen", "unknown", None]
    assert "InternalServerError" in rows[0]["fate_detail"]
    assert {(one["at"], one["fate"]) for one in reported} == {
        (f.at, word) for f, word in zip(failures, ["seen_and_failed", "not_seen", "unknown"], strict=False)
    }
    assert router.lookups == [["failed", "lost"]]
    assert 'collector_joins_total{fate="not_seen"} 1.0' in page
