"""What a kind of check gets from its base classes, and how kinds read their URLs."""

import asyncio
import socket
from typing import Literal

import pytest

from canary.kinds.server import ServerCheck
from fivenines.config import parse
from fivenines.embedded.config_files import check_problems, find_problems
from tests.canary.kinds.connecting import attempts, check_of, probe, reason, serving


class _NewCheck(ServerCheck):
    schemes, example = ("new",), "new://HOST"

    kind: Literal["new"] = "new"
    port: int = 123
    first: str = ""

    async def run(self, probe):
        if self.first == "resolve":
            await probe.choose_address(self)
        if self.first == "connect":
            (await probe.open_socket(self)).close()
        raise TimeoutError


@pytest.mark.parametrize(("url", "target"), [("new://a/", "a:123"), ("new://[::1]:9", "[::1]:9")])
def test_a_url_gives_the_host_and_port(url, target):
    assert _NewCheck(**_NewCheck.expand({"name": "it", "url": url})).target == target


@pytest.mark.parametrize("url", ["new://", "new://a:0", "new://me@a", "new://a/b", "new://a?b"])
def test_no_part_of_a_url_is_ignored(url):
    with pytest.raises(ValueError, match="write new://HOST"):
        _NewCheck.expand({"url": url})


@pytest.mark.parametrize("first", ["", "resolve", "connect"])
def test_a_silent_server_is_no_dns_or_connection_timeout(first):
    with serving(lambda _: None) as port:
        (trace,) = asyncio.run(attempts(_NewCheck(name="it", host="127.0.0.1", port=port, first=first)))
    assert reason(trace) == "deadline"


def test_a_missing_permission_stops_only_its_own_probes(monkeypatch):
    def refuse(_family):
        raise PermissionError

    monkeypatch.setattr("canary.kinds.icmp.open_socket", refuse)
    config = parse("services: {a: 'icmp://127.0.0.1'}", "f.yaml")
    assert "sysctl" in next(find_problems(config, ["canary"]))
    assert [*check_problems(config), *find_problems(config, ["canary"], permissions=False)] == []
    assert reason(probe("icmp://127.0.0.1")) == "ping_not_permitted"


def test_a_name_without_an_address_is_no_failure_of_the_name_server(monkeypatch):
    def look_up(*_, **__):
        raise socket.gaierror(socket.EAI_NODATA, "no address")

    monkeypatch.setattr(socket, "getaddrinfo", look_up)
    monkeypatch.setattr("canary.client.resolver.has_network", lambda: True)
    assert reason(probe("tcp://shop.test:1")) == "dns_empty"


@pytest.mark.parametrize(
    ("url", "name", "value"),
    [
        ("tls://[::1]:9", "target", "[::1]:9"),
        ("redis://h?db=3", "db", 3),
        ("rediss://h?ssl_cert_reqs=CERT_NONE", "verify", False),
        ("rediss://h?ssl_cert_reqs=required", "verify", True),
        ("postgres://h?sslmode=require&channel_binding=require", "sslmode", "verify-full"),
        ("postgres://h?channel_binding=disable", "sslmode", "prefer"),
    ],
)
def test_a_url_is_read_as_its_usual_client_does(url, name, value):
    assert getattr(check_of(url), name) == value


@pytest.mark.parametrize(
    ("url", "remedy"),
    [("tls://h:0", "port"), ("redis://h?db=x", "a number"), ("redis://h?a=none", "only these parameters")],
)
def test_a_wrong_url_is_refused(url, remedy):
    with pytest.raises(ValueError, match=remedy):
        check_of(url)
