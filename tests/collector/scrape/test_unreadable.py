"""A service whose counters cannot be read for good is reported as a trouble. A passing or partial gap is not."""

import pytest
from aiohttp import web

from collector.scrape import unreadable
from collector.scrape.replicas import INDISTINCT
from collector.scrape.unreadable import UNREADABLE_SECONDS, UnreadableServices
from fivenines_core.io.troubles import TROUBLES, TroubleBoard
from fivenines_core.wire.troubles import TroubleKind
from tests.collector.samples import running
from tests.collector.scrape.counter_support import watched
from tests.collector.scrape.replica_servers import Replica, serving, until

NO_SERIES = '{"status": "success", "data": {"resultType": "matrix", "result": []}}'


def lasting(board):
    return {
        t.component: t.detail for t in board.reports() if t.kind is TroubleKind.COUNTERS_UNREADABLE and not t.is_over
    }


def test_a_restart_and_a_missing_pod_are_quiet_but_the_loss_of_all_pods_is_not():
    board = TroubleBoard()
    services = UnreadableServices({"a": "service shop", "b": "service shop", "c": "clients of shop"}, board)
    for now in range(0, 7200, 2):
        services.record("a", "connect_refused" if 3600 <= now < 3660 else "", now)
        services.record("b", "timeout", now)
        assert not lasting(board)
    for now in range(7200, 7202 + int(UNREADABLE_SECONDS), 2):
        services.record("c", "", now)
        services.record("a", "http_401", now)
    assert lasting(board) == {"service shop": "a: http 401"}
    services.record("b", "", 9000)
    assert not lasting(board)


@pytest.mark.parametrize(
    ("target", "problem"), [("a", INDISTINCT), ("a", "partial_response"), ("a/durations", "timeout")]
)
def test_counters_that_were_read_are_not_unreadable(target, problem):
    board = TroubleBoard()
    services = UnreadableServices({"a": "service shop"}, board)
    for now in (0, 3600):
        services.record(target, problem, now)
    assert not lasting(board)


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
        await until(lambda: lasting(TROUBLES).get("service shop", "").endswith(reason))
        if source == "scrape":
            response.update(status=200, text=Replica(10, 1).page())
            await until(lambda: not lasting(TROUBLES))
    async with running(config_of()):  # the service is no longer configured
        await until(lambda: not lasting(TROUBLES))
