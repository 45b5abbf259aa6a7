"""The route to a target: IP versions, addresses with ports, and real proxies."""

import socket
from types import SimpleNamespace

import pytest
import uvloop
from pydantic import ValidationError

from canary.client import dialer, resolver
from canary.client.path import PathMap
from canary.config import CanaryConfig, PathHop
from canary.schedule.check_retries import _configured_addresses
from tests.canary.kinds.connecting import (
    OK,
    attempts,
    check_of,
    issue,
    nginx,
    probe,
    read_head,
    reason,
    respond_ok,
    serving,
    started,
)
from tests.canary.world import dns_server
from tests.dashboards.peers import program
from tests.ports import free_port

PASSWORD = "s3cret-word"
PROXIES = pytest.mark.parametrize("scheme", ["http", "socks5", "socks5h"])


@pytest.mark.parametrize(
    ("ip", "name", "routes", "expected"),
    [
        (4, "both", "4 6", "127.0.0.1"),
        (6, "both", "4 6", "::1"),
        (6, "four", "4 6", "dns_empty"),
        (4, "six", "4 6", "dns_empty"),
        ("prefer-4", "both", "4 6", "127.0.0.1"),
        ("prefer-4", "six", "4 6", "::1"),
        ("prefer-6", "both", "4 6", "::1"),
        ("prefer-6", "four", "4 6", "127.0.0.1"),
        ("prefer-6", "both", "4", "127.0.0.1"),
        ("prefer-6", "none", "4 6", "dns_empty"),
        (6, "both", "4", "no_ipv6"),
    ],
)
@pytest.mark.parametrize("system", [True, False])
async def test_the_ip_version_chooses_the_address(monkeypatch, *, ip, name, routes, expected, system):
    records = {"both": ["127.0.0.1", "::1"], "four": ["127.0.0.1"], "six": ["::1"], "none": []}
    for module in (resolver, dialer):
        monkeypatch.setattr(module, "has_route", lambda address: ("6" if ":" in address else "4") in routes)
    monkeypatch.setattr(dialer, "has_ipv6", lambda: "6" in routes)
    async with dns_server() as dns:
        dns.addresses = records
        monkeypatch.setattr(
            socket, "getaddrinfo", lambda host, *_, **__: [(0, 0, 0, "", (a, 0)) for a in records[host]]
        )
        check = check_of(f"tcp://{name}:{free_port()}", ip=ip)
        (trace,) = await attempts(check, name_server=None if system else dns.port)
    assert (trace.address.rpartition(":")[0].strip("[]") if trace.address else reason(trace)) == expected


@pytest.mark.parametrize(
    ("settings", "remedy"),
    [
        ({"ip": 5}, "write 4, 6, prefer-4 or prefer-6"),
        ({"ip": "6"}, "127.0.0.1 is not an IPv6 address"),
        ({"ip": "ipv4", "addresses": ["[::1]:8000"]}, "::1 is not an IPv4 address"),
        ({"addresses": ["shop.test:8000"]}, "write 10.0.1.5, 10.0.1.5:8000"),
        ({"proxy": "127.0.0.1:3128"}, "write http://HOST:PORT"),
        ({"proxy": f"http://me:{PASSWORD}/x@proxy.test"}, "percent-encode"),
        ({"proxy": "http://proxy.test", "proxy_password_file": "word"}, "http://USER@HOST:PORT"),
        ({"key_file": "me.key"}, "key_file needs certificate_file"),
    ],
)
def test_settings_that_cannot_work_are_refused_with_the_remedy(settings, remedy):
    with pytest.raises(ValidationError) as refused:
        check_of("tls://127.0.0.1", **settings)
    (error,) = refused.value.errors()
    assert remedy in error["msg"]
    assert PASSWORD not in error["msg"]


def test_addresses_with_ports_are_separate_servers_of_one_site():
    heads = []
    with serving(lambda sock: (heads.append(read_head(sock)), sock.sendall(OK))) as port:
        addresses = [f"127.0.0.1:{port}", f"127.0.0.1:{free_port()}"]
        check = check_of("http://shop.test/", addresses=addresses)
        traces = uvloop.run(attempts(check, 2))
    assert [(trace.address, reason(trace)) for trace in traces] == [
        *zip(addresses, ["ok", "connect_refused"], strict=True)
    ]
    assert b"\r\nHost: shop.test\r\n" in heads[0]
    assert _configured_addresses(check) == addresses
    paths = PathMap(CanaryConfig(checks=(check,), path_hops=(PathHop(address=addresses[1], router="b", zone="az2"),)))
    found = [paths.path_of_check("it", address, {}, 0) for address in addresses]
    assert [(path.address, path.address_zone) for path in found] == [(addresses[0], None), ("b", "az2")]


@pytest.fixture(scope="module")
def peers(tmp_path_factory):
    """nginx, and tinyproxy and microsocks with a login."""
    folder = tmp_path_factory.mktemp("proxies")
    root = issue(folder, "root")
    shop = issue(folder, "shop", root, days=3)
    plain, secure, closed, http, socks = (free_port() for _ in range(5))
    server = f"""server {{
        listen 127.0.0.1:{plain}; listen 127.0.0.1:{secure} ssl;
        ssl_certificate {shop.file}; ssl_certificate_key {shop.key_file};
        return 200 "$host $request_uri via=$http_via login=$http_proxy_authorization";
    }}"""
    allowed = "".join(f"ConnectPort {port}\n" for port in (plain, secure, closed))
    (folder / "tinyproxy.conf").write_text(f"Port {http}\nListen 127.0.0.1\nBasicAuth me {PASSWORD}\n{allowed}")
    with (
        nginx(folder, server, plain),
        started([program("tinyproxy"), "-d", "-c", folder / "tinyproxy.conf"], http),
        started([program("microsocks"), "-i", "127.0.0.1", "-p", str(socks), "-u", "me", "-P", PASSWORD], socks),
    ):
        yield SimpleNamespace(
            plain=plain,
            secure=secure,
            closed=closed,
            ca_file=root.file,
            proxy=lambda scheme, login=f"me:{PASSWORD}@": (
                f"{scheme}://{login}127.0.0.1:{http if scheme == 'http' else socks}"
            ),
        )


@pytest.mark.peer
@PROXIES
def test_checks_pass_through_a_proxy_without_showing_its_login_to_the_target(peers, scheme):
    proxy = peers.proxy(scheme)
    plain = probe(f"http://localhost:{peers.plain}/a?b=c", proxy=proxy)
    assert plain.body.startswith(b"localhost /a?b=c ")
    assert plain.body.endswith(b"login=")
    assert (b"tinyproxy" in plain.body) == (scheme == "http")
    assert (plain.dns_ms is not None) == (scheme == "socks5")
    for target in ("https", "tls"):
        secure = probe(f"{target}://localhost:{peers.secure}", proxy=proxy, ca_file=peers.ca_file)
        assert (reason(secure), secure.warning.reason) == ("ok", "certificate_expires_soon")
    pinned = probe("http://shop.test/", proxy=proxy, addresses=[f"127.0.0.1:{peers.plain}"])
    assert pinned.body == b"shop.test / via= login="


@pytest.mark.peer
@PROXIES
def test_a_password_file_and_a_pooled_tunnel(peers, scheme, tmp_path):
    (tmp_path / "password").write_text(PASSWORD + "\n")
    settings = {"proxy": peers.proxy(scheme, "me@"), "proxy_password_file": tmp_path / "password"}
    check = check_of(f"https://localhost:{peers.secure}", ca_file=peers.ca_file, pooled=True, **settings)
    assert [(reason(t), t.tcp_ms is None) for t in uvloop.run(attempts(check, 2))] == [("ok", False), ("ok", True)]


@pytest.mark.peer
@PROXIES
@pytest.mark.parametrize("login", ["", "me@", "me:wrong-word@"])
def test_a_refused_login_is_named(peers, scheme, login):
    for url in (f"http://localhost:{peers.plain}", f"https://localhost:{peers.secure}"):
        trace = probe(url, proxy=peers.proxy(scheme, login), ca_file=peers.ca_file)
        assert reason(trace) == "proxy_login_refused"
        assert "wrong-word" not in trace.verdict.detail


@pytest.mark.peer
def test_a_target_that_is_down_differs_from_one_that_the_proxy_forbids(peers):
    def failure(port, proxy):
        return reason(probe(f"tls://127.0.0.1:{port}", proxy=proxy, ca_file=peers.ca_file))

    assert failure(peers.closed, peers.proxy("http")) == "proxy_connect_failed"
    assert reason(probe(f"http://127.0.0.1:{peers.closed}", proxy=peers.proxy("http"))) == "proxy_connect_failed"
    assert failure(peers.closed, peers.proxy("socks5")) == "connect_refused"
    assert failure(free_port(), peers.proxy("http")) == "proxy_refused"
    assert failure(peers.secure, peers.proxy("socks5").replace("socks5", "http")) == "proxy_refused"
    assert failure(peers.secure, f"socks5://127.0.0.1:{peers.plain}") == "proxy_refused"


@PROXIES
def test_a_proxy_that_is_down_is_named_and_not_bypassed(scheme):
    with serving(respond_ok) as port:
        proxy = f"127.0.0.1:{free_port()}"
        trace = probe(f"http://127.0.0.1:{port}/", proxy=f"{scheme}://me:{PASSWORD}@{proxy}")
    assert (reason(trace), trace.verdict.detail) == ("proxy_unreachable", f"{proxy}: Connection refused")


def test_a_proxy_that_accepts_no_connection_is_unreachable():
    with socket.create_server(("127.0.0.1", 0), backlog=0) as full, socket.create_connection(full.getsockname()):
        trace = probe("http://shop.test/", seconds=0.3, proxy=f"http://127.0.0.1:{full.getsockname()[1]}")
    assert reason(trace) == "proxy_unreachable"


def test_a_greeting_that_arrives_with_the_proxys_reply_is_not_lost():
    reply = b"HTTP/1.0 200 OK\r\nA: b\r\n\r\n554 hello\r\n"
    with serving(lambda sock: (read_head(sock), sock.sendall(reply))) as port:
        trace = probe("tls://mail.test", proxy=f"http://127.0.0.1:{port}", starttls="smtp")
    assert trace.verdict.detail == "greeting: 554 hello"
