"""A proxy's own 404 fails for a day after the last success of its host and path, and a scanner's costs nothing."""

import itertools
import time
from pathlib import PurePath

import pytest

from collector.config.logs import LoggedRequests
from collector.logs import served_routes
from collector.logs.damage import Piece
from collector.logs.judging import Judge
from collector.logs.lines.parsing import LogParser
from collector.logs.lines.streams import Block
from collector.logs.reader import StreamReader, ValidTimes
from collector.logs.verdicts import Verdict
from collector.logs.whole_log import WholeLog
from fivenines_core.wire.progress import LostTime
from tests.collector.logs.sample_lines import NOW, line
from tests.collector.logs.stored_log import BEGIN, Pushed

DAY = 86_400
NO_ROUTE = {"status": 404, "router": "", "flags": "NR"}


def request(second, name="traefik", **values):
    at = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(BEGIN + second))
    return (
        line(name, ms=0, **({"path": "/orders/7"} | values))
        .replace("2024-03-04T10:00:00", at)
        .replace(":0000000", ":0")
    )


def failures(earlier, later, seconds=60, **settings):
    log = Pushed(**settings)
    log.push(request(0, **earlier))
    log.restart()
    log.push(request(seconds, **(NO_ROUTE | later)), BEGIN + seconds)
    assert log.unreadable == 0
    return log.failed.total()


@pytest.mark.parametrize("name", ["traefik", "envoy", "istio", "envoy json"])
@pytest.mark.parametrize(
    ("earlier", "later", "expected"),
    [
        pytest.param({}, {}, 1, id="a dead container"),
        pytest.param({}, {"path": "/orders?page=2", "host": "ACME.test:443"}, 1, id="another spelling"),
        pytest.param({}, {"host": "nobody.test"}, 0, id="an unknown host"),
        pytest.param({}, {"path": "/wp-admin"}, 0, id="an unknown path"),
        pytest.param({"path": "/api/v1/orders"}, {"path": "/api/.env"}, 0, id="a scanner below a shared segment"),
        pytest.param({"path": "/api/v1/orders"}, {"path": "/api/v1/orders/7"}, 1, id="a customer there"),
        pytest.param({"status": 404}, {}, 0, id="a path that was only refused"),
        pytest.param({}, {"router": "shop@docker", "flags": "-"}, 0, id="the application's own 404"),
    ],
)
def test_a_404_without_a_route_is_judged_by_what_was_served_before(name, earlier, later, expected):
    assert failures(earlier | {"name": name}, later | {"name": name}) == expected


def test_a_host_that_is_served_only_with_tls_does_not_fail_without_it():
    assert failures({}, {"entry": "web"}) == 0
    log = Pushed()
    log.push(request(0, "istio").replace("- 10.1.0.8:8080", "- 10.1.0.8:8443"))
    log.push(request(1, "istio", **NO_ROUTE))
    assert log.failed.total() == 0


def test_a_log_without_the_names_of_routers_has_no_lost_route():
    assert failures({"router": ""}, {}) == 0


@pytest.mark.parametrize(("seconds", "expected"), [(DAY, 1), (DAY + 1, 0)])
def test_a_removed_tenant_fails_for_a_day(seconds, expected):
    assert failures({}, {}, seconds) == expected


def test_a_running_log_says_that_it_leaves_out_a_removed_route():
    log = Pushed()
    log.push(request(0))
    counted = log.push(request(2 * DAY, **NO_ROUTE), BEGIN + 2 * DAY)
    assert any("lacked for over a day" in warning for warning in counted.warnings)


@pytest.mark.parametrize(
    ("settings", "expected"),
    [({"good": 'status=~"4.."'}, 1), ({"bad": 'status="503"'}, 1), ({"excluded": 'host="acme.test"'}, 0)],
)
def test_only_an_exclusion_keeps_a_lost_route_from_failing(settings, expected):
    assert failures({}, {}, **settings) == expected


@pytest.mark.slow
def test_files_in_any_order_give_the_same_verdicts():
    files = [
        request(0, **NO_ROUTE),
        request(10),
        request(DAY, **NO_ROUTE),
        request(2 * DAY, **NO_ROUTE),
        request(3 * DAY),
    ]
    for order in itertools.permutations(files):
        judge = Judge(LoggedRequests(service="shop"))
        whole = WholeLog(judge)
        for text in order:
            (judged,) = StreamReader(LogParser(judge.fields), judge).read(text, ValidTimes(NOW))
            whole.add(Block(text), judged, Piece(PurePath("access.log")))
        whole.finish(NOW)
        expected = {Verdict.NO_ROUTE: 1, Verdict.GOOD: 2, Verdict.LOST_ROUTE: 1, Verdict.FORMER_ROUTE: 1}
        assert +whole.tally.by_verdict == expected
        assert whole.sums.requests() == 3
        assert whole.lost == [LostTime(BEGIN + DAY + 10, BEGIN + 3 * DAY, "lost_route")]


def test_a_running_log_loses_the_later_days_of_a_route_once_it_is_back():
    log = Pushed()
    log.push(request(0))
    assert not log.push(request(2 * DAY, **NO_ROUTE), BEGIN + 2 * DAY).submission.traffic_times.lost
    times = log.push(request(3 * DAY), BEGIN + 3 * DAY).submission.traffic_times
    assert times.lost == (LostTime(BEGIN + DAY, BEGIN + 3 * DAY, "lost_route", "acme.test"),)


def test_what_is_remembered_is_bounded_and_names_no_host(monkeypatch):
    monkeypatch.setattr(served_routes, "PLACES_MAX", 5)
    log = Pushed()
    for day in range(20):
        log.push("".join(request(day * DAY, path=f"/p{number}") for number in range(10)), BEGIN + day * DAY)
    assert len(log.bookmarks["routes"]) < 5 * 60
    assert b"acme" not in log.bookmarks["routes"]


@pytest.mark.parametrize(("path", "expected"), [("/t/acme/cart", 1), ("/t/.env", 0), ("/t/birch/cart", 0)])
def test_a_tenant_in_the_path_has_a_route_of_its_own(path, expected):
    assert failures({"path": "/t/acme/orders"}, {"path": path}, part="path", part_pattern="^/t/([^/]+)") == expected


def test_empty_paths_and_line_breaks_shift_no_other_lines_place():
    odd = "".join(request(0, path=path) for path in ("", "/a\\nb", "/c\\r"))
    log = Pushed()
    log.push(
        odd + request(0) + request(1, **NO_ROUTE) + request(1, **NO_ROUTE, path="/x") + request(0, path="", status=204)
    )
    assert (log.failed.total(), log.unreadable) == (1, 0)
