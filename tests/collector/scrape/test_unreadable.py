"""A service whose counters cannot be read for good is reported as a trouble. A passing gap is not."""

from types import SimpleNamespace

import pytest
from aiohttp import web

from collector.ingest import unreadable
from collector.ingest.unreadable import UnreadableWriters
from collector.scrape.recorder import ScrapeRecorder
from collector.scrape.replicas import INDISTINCT
from collector.scrape.roster import Server
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS, InternalProblemBoard
from fivenines_core.wire.internal_problems import InternalProblemKind
from tests.collector.samples import running
from tests.collector.scrape.counter_support import watched
from tests.collector.scrape.replica_servers import Replica, serving, until

NO_SERIES = '{"status": "success", "data": {"resultType": "matrix", "result": []}}'


def lasting(board):
    return {
        t.component: t.detail
        for t in board.reports()
        if t.kind is InternalProblemKind.COUNTERS_UNREADABLE and not t.is_over
    }


def test_a_restart_is_quiet_but_one_server_that_stays_unreadable_is_not():
    board = InternalProblemBoard()
    writers = UnreadableWriters(board)
    for now in range(0, 600, 2):
        writers.record("service shop", "a", "a: refused" if 100 <= now < 200 else "", now)
        writers.record("service shop", "b", "b: timeout" if now >= 190 else "", now)
        writers.record("clients of shop", "c", "", now)
        assert lasting(board) == ({"service shop": "b: timeout"} if now >= 310 else {})
    writers.record("service shop", "b", "", 600)
    assert not lasting(board)


def test_after_a_reload_the_first_readable_server_does_not_end_the_trouble_of_another():
    board = InternalProblemBoard()
    board.report(InternalProblemKind.COUNTERS_UNREADABLE, "service shop", "b: timeout")
    writers = UnreadableWriters(board, round_seconds=10)
    for now, writer, detail in [(0, "a", ""), (5, "b", "b: timeout"), (20, "a", "")]:
        writers.record("service shop", writer, detail, now)
        assert lasting(board)


@pytest.mark.parametrize(
    ("target", "problem"), [("a", INDISTINCT), ("a", "partial_response"), ("a/durations", "timeout")]
)
async def test_counters_that_were_read_are_not_unreadable(target, problem, monkeypatch):
    monkeypatch.setattr(unreadable, "UNREADABLE_SECONDS", 0)
    recorder = ScrapeRecorder(None, None, {"a": "service shop"}, clock=None, round_seconds=0)
    recorder._record_readability(SimpleNamespace(name=target), Server(), problem)
    assert not lasting(INTERNAL_PROBLEMS)


def test_an_instance_that_prometheus_has_lost_is_unreadable_but_a_rolling_restart_is_not():
    recorder = ScrapeRecorder(None, None, {"a": "service shop"}, clock=None, round_seconds=0)
    for minute, lost in enumerate([["p1"], ["p2"], ["p3"], ["p3"], ["p3"], []]):
        recorder._record_instances(SimpleNamespace(name="a"), lost, 60 * minute)
        assert lasting(INTERNAL_PROBLEMS) == (
            {"service shop": "Prometheus has no usable samples of p3"} if minute == 4 else {}
        )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("source", "failure", "reason"),
    [
        ("scrape", {"status": 401}, "http 401"),
        ("scrape", {"text": "<html>Please log in</html>"}, "no such counter"),
        ("prometheus", {"status": 503}, "http 503"),
        ("prometheus", {"text": NO_SERIES}, "no such counter"),
    ],
)
async def test_the_collector_reports_unreadable_counters(config_of, monkeypatch, source, failure, reason):
    monkeypatch.setattr(unreadable, "UNREADABLE_SECONDS", 0.01)
    response = dict(failure)

    async def page(_request):
        return web.Response(**response)

    async with serving(page) as port, running(watched(config_of, **{source: f"http://127.0.0.1:{port}"})):
        await until(lambda: lasting(INTERNAL_PROBLEMS).get("service shop", "").endswith(reason))
        if source == "scrape":
            response.update(status=200, text=Replica(10, 1).page())
            await until(lambda: not lasting(INTERNAL_PROBLEMS))
    async with running(config_of()):  # the service is no longer configured
        await until(lambda: not lasting(INTERNAL_PROBLEMS))
