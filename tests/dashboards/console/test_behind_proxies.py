"""The origins and the groups that the console accepts from other people's proxies."""

import pytest
from aiohttp.test_utils import make_mocked_request

from dashboards.console.visitors import Visitors
from fivenines.config import parse
from fivenines.embedded.wiring import resolve_monitoring
from fivenines_core.io.responses import RequestRejected


def may_write(config, headers):
    request = make_mocked_request("POST", "/", {"Host": "upstream:8080", **headers})
    try:
        Visitors(config.console, None, None, None).check_origin(request)
    except RequestRejected:
        return False
    return True


@pytest.mark.parametrize(
    ("url", "origin", "expected"),
    [
        ("http://mon.test:8000/uptime/", "http://mon.test:8000", True),
        ("http://Mon.Test:80", "http://mon.test", True),
        ("http://[fd00:0::1]:81", "http://[fd00::1]:81", True),
        ("http://büro.test", "http://xn--bro-hoa.test", True),
        ("http://mon.test:8000", "http://mon.test:8001", False),
        ("https://mon.test", "http://mon.test", False),
        ("http://mon.test", "http://mon.test.other.test", False),
        ("http://mon.test", "http://status.test", False),
        ("http://mon.test", "null", False),
    ],
)
def test_the_configured_address_is_the_consoles_own_origin(url, origin, expected):
    config = parse(f"cfa: {{console_url: '{url}'}}\nstatus_url: http://status.test", "f")
    assert may_write(config, {"Origin": origin}) is expected
    assert not may_write(config, {"Origin": origin, "Sec-Fetch-Site": "cross-site"})


def test_a_page_on_the_visitors_own_machine_may_not_write(tmp_path):
    given = parse("console: {host: 0.0.0.0, port: 9000}", "f")
    for config in (given, resolve_monitoring(given, tmp_path)):
        assert not may_write(config, {"Origin": config.cfa.console_url})


@pytest.mark.parametrize(
    ("settings", "value", "expected"),
    [
        ("X-Groups", "staff,on-call", True),
        ("X-Groups", "former|on-call", False),
        ("X-Groups", "former;on-call", False),
        ("X-Groups", "former on-call", False),
        ("X-Authentik-Groups", "staff|on-call", True),
        ("X-Authentik-Groups", "staff,on-call", True),
        ("X-Authentik-Groups", "staff|not-on-call", False),
        ("X-Authentik-Groups, groups_separator: '|'", "staff|former,on-call", False),
        ("X-Groups, groups_separator: '|'", "staff|on-call", True),
        ("X-Groups, groups_separator: ';'", "staff;on-call", True),
        ("X-Groups, groups_separator: ' '", "staff on-call", True),
    ],
)
def test_groups_are_split_only_at_their_proxys_separator(settings, value, expected):
    login = f"{{user_header: X-User, trusted_proxies: 127.0.0.1, groups_header: {settings}}}"
    assert ("on-call" in parse(f"console: {{login: {login}}}", "f").console.login.groups_in(value)) is expected
