"""How a request counts, and for which tenant."""

import pytest

from collector.logs.verdicts import Verdict
from tests.collector.logs.sample_lines import FORMATS, judged, line

CALLER_GAVE_UP = [
    *((name, {"status": 499}) for name in ("nginx", "ingress-nginx", "nginx json", "traefik")),
    *((name, {"status": 0, "flags": "DC"}) for name in ("envoy", "istio", "envoy json")),
    ("caddy", {"status": 0}),
    ("haproxy", {"status": 400, "ending": "CH--"}),
    ("haproxy", {"status": 503, "ending": "CQ--"}),
]


def verdict(text, **settings):
    (request,) = judged(text, **settings)
    return request.verdict


@pytest.mark.parametrize("name", FORMATS)
def test_the_status_decides_in_every_format(name):
    statuses = {Verdict.GOOD: (101, 204, 304), Verdict.CALLERS_FAULT: (400, 404, 429), Verdict.FAILED: (500, 504)}
    for expected, examples in statuses.items():
        assert {verdict(line(name, status=status)) for status in examples} == {expected}


@pytest.mark.parametrize(
    ("name", "values", "expected"),
    [
        ("nginx", {"status": "000"}, Verdict.FAILED),
        ("envoy", {"status": 0, "flags": "UC"}, Verdict.FAILED),
        ("haproxy", {"status": -1, "ending": "SH--"}, Verdict.FAILED),
        ("alb", {"status": 504, "seconds": -1}, Verdict.FAILED),
        ("haproxy", {"status": -1, "ending": "CR--"}, Verdict.CALLERS_FAULT),
        ("combined", {"status": 499}, Verdict.GAVE_UP_UNTIMED),
        ("nginx", {"status": 503, "agent": "fivenines-canary"}, Verdict.OWN_PROBE),
        ("nginx json", {"status": "fine"}, Verdict.UNREADABLE),
        ("nginx", {"time": "31/Feb/2024:10:00:02 +0000"}, Verdict.UNREADABLE),
        ("nginx", {"time": "04/Mar/2999:10:00:02 +0000"}, Verdict.UNREADABLE),
    ],
)
def test_requests_without_an_ordinary_response_have_their_verdict(name, values, expected):
    assert verdict(line(name, **values)) == expected


@pytest.mark.parametrize(("name", "values"), CALLER_GAVE_UP)
def test_a_caller_that_gave_up_is_a_failure_after_a_second(name, values):
    assert verdict(line(name, ms=999, **values)) == Verdict.LEFT_AT_ONCE
    assert verdict(line(name, ms=1000, **values)) == Verdict.GAVE_UP


@pytest.mark.parametrize(("name", "values"), [*CALLER_GAVE_UP, ("alb", {"status": 460, "seconds": -1})])
def test_a_caller_that_gave_up_matches_the_status_499(name, values):
    assert verdict(line(name, **values), excluded='status="499"') == Verdict.EXCLUDED


def test_a_request_is_excluded_if_all_matchers_of_one_alternative_match():
    excluded = ['path="/health"', 'host="acme.test",status=~"5.."']
    assert verdict(line(path="/health?deep=1"), excluded=excluded) == Verdict.EXCLUDED
    assert verdict(line(status=503), excluded=excluded) == Verdict.EXCLUDED
    assert verdict(line(path="/health-plans"), excluded=excluded) == Verdict.GOOD


@pytest.mark.parametrize("name", FORMATS)
def test_a_health_check_is_left_out_in_every_format_whatever_its_status(name):
    requests = judged(line(name, path="/healthz") + line(name) + line(name, path="/healthz?deep=1", status=503))
    assert [each.verdict for each in requests] == [Verdict.HEALTH_CHECK, Verdict.GOOD, Verdict.HEALTH_CHECK]


@pytest.mark.parametrize(
    ("values", "expected"),
    [
        ({"path": "/api/v1/health/ready"}, Verdict.HEALTH_CHECK),
        ({"path": "/actuator/prometheus"}, Verdict.HEALTH_CHECK),
        ({"path": "https://shop.test/metrics"}, Verdict.HEALTH_CHECK),
        ({"agent": "ELB-HealthChecker/2.0"}, Verdict.HEALTH_CHECK),
        ({"path": "/patients/7/health"}, Verdict.GOOD),
        ({"path": "/metrics/sales"}, Verdict.GOOD),
        ({"path": "/search?next=/health"}, Verdict.GOOD),
        ({"agent": "Mozilla/5.0 kube-probe"}, Verdict.GOOD),
    ],
    ids=str,
)
def test_a_health_check_is_known_by_its_whole_path_or_the_start_of_its_user_agent(values, expected):
    assert verdict(line(**values)) == expected


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ({"good": 'path="/ping"'}, Verdict.FAILED),
        ({"good": 'path=~"/(metrics|ping)"'}, Verdict.FAILED),
        ({"total": 'user_agent=~"GoogleHC.*"'}, Verdict.FAILED),
        ({"bad": 'path="/ping",status="503"'}, Verdict.FAILED),
        ({"good": 'path="/health"'}, Verdict.HEALTH_CHECK),
        ({"total": 'path=~"/.*"'}, Verdict.HEALTH_CHECK),
        ({"total": 'path!="/health"'}, Verdict.HEALTH_CHECK),
        ({"bad": 'status=~"5.."'}, Verdict.HEALTH_CHECK),
    ],
    ids=str,
)
def test_a_health_check_counts_only_if_a_setting_names_it(settings, expected):
    assert verdict(line(path="/ping", agent="GoogleHC/1.0", status=503), **settings) == expected


def test_a_pattern_cuts_out_the_tenant_and_the_rest_is_other():
    requests = judged(line(path="/t/red?a=1") + line(path="/login"), part="path", part_pattern="^/t/([^/]+)")
    assert [request.part for request in requests] == ["red", "other"]


def test_tenants_beyond_the_limit_are_other_and_a_404_takes_no_room():
    requests = judged(line(host="scan", status=404), *(line(host=host) for host in "abca"), parts_max=2)
    assert [request.part for request in requests] == [None, "a", "b", "other", "a"]


@pytest.mark.parametrize("name", ["envoy", "istio", "envoy json"])
@pytest.mark.parametrize(
    ("status", "flags", "expected"),
    [
        (200, "UH UF UO UT UC UR NC URX,UF", Verdict.FAILED),
        (200, "RL UAEX DI,RL", Verdict.CALLERS_FAULT),
        (200, "- DC DI SI", Verdict.GOOD),
        (101, "- UC DC UR SI", Verdict.GOOD),
        (503, "- UAEX DC", Verdict.FAILED),
    ],
)
def test_envoys_flags_tell_what_is_behind_a_success_but_not_a_websocket(name, status, flags, expected):
    assert {verdict(line(name, status=status, flags=each)) for each in flags.split()} == {expected}


@pytest.mark.parametrize(
    ("status", "endings", "expected"),
    [
        (200, "SD-- PD-- DD--", Verdict.FAILED),
        (200, "CD-- cD-- sD-- --NI", Verdict.GOOD),
        (101, "SD-- cD--", Verdict.GOOD),
    ],
)
def test_haproxys_flags_show_a_body_that_its_server_broke_off(status, endings, expected):
    assert {verdict(line("haproxy", status=status, ending=each)) for each in endings.split()} == {expected}


@pytest.mark.parametrize(("method", "flags"), [('"method":null,', "UF"), ('"method":"-",', "-"), ("", "-")])
def test_a_tcp_connection_in_envoys_json_is_no_request(method, flags):
    assert verdict(line("envoy json", status=0, flags=flags).replace('"method":"PUT",', method)) == Verdict.NO_REQUEST


def test_a_websocket_that_caddy_logs_without_a_status_is_good():
    assert verdict(line("caddy", status='0,"resp_headers":{"Upgrade":["websocket"]}')) == Verdict.GOOD
