"""Generic checks against real servers on loopback: HTTP, TCP, TLS, DNS, Python functions."""

import asyncio
import gzip
from pathlib import Path
from time import monotonic
from typing import Any

import pytest
from pydantic import ValidationError

from canary.client.expiry import default_min_days
from canary.client.faults import Fault, Party
from canary.client.network import Network
from canary.client.path import PathMap
from canary.client.resolver import Resolver
from canary.config import CanaryConfig
from canary.kinds.registry import CanarySection
from canary.kinds.runner import CheckRunner
from canary.kinds.tls import TlsCheck
from fivenines_core.wire.categories import Phase
from tests.canary.kinds.check_runs import HOST, check, run, site, tcp_server
from tests.canary.world import certificate, dns_server


@pytest.mark.parametrize(
    ("expected", "reason"),
    [
        ({}, ""),
        ({"expect_status": [200, 204]}, ""),
        ({"expect_status": [204]}, "unexpected_status"),
        ({"expect_headers": {"x-state": "^all"}}, ""),
        ({"expect_headers": {"X-State": "broken"}}, "header_mismatch"),
        ({"expect_headers": {"X-Other": "."}}, "header_mismatch"),
        ({"expect_json": {"db.nodes[0].up": True, "db.n": 1}}, ""),
        ({"expect_json": {"db.nodes[0].up": 1}}, "json_mismatch"),
        ({"expect_json": {"db.nodes[1].up": True}}, "json_mismatch"),
        ({"expect_body": ["nodes", "up"]}, ""),
        ({"expect_body": ["down"]}, "body_mismatch"),
        ({"expect_body_pattern": '"n": \\d'}, ""),
        ({"expect_body_pattern": "^x"}, "body_mismatch"),
        ({"max_body_bytes": 5}, "body_too_large"),
    ],
)
async def test_http_responses_are_checked(expected: dict[str, Any], reason: str) -> None:
    """Status set, header patterns, JSON paths, body texts and patterns, size: each with its own reason."""
    async with site() as served:
        wanted = check(kind="http", url=f"http://127.0.0.1:{served.port}/health?deep=1", **expected)
        found, phase, trace = await run(wanted)
        assert found == reason
        assert trace.status == 200
        assert phase is None if not reason else phase in (Phase.HTTP, Phase.SEMANTIC)
        assert served.requests[0][0] == "GET /health?deep=1 HTTP/1.1"


def gzipped(content: bytes) -> bytes:
    """Without the time of day, so that the case has one name in all processes."""
    return gzip.compress(content, mtime=0)


@pytest.mark.parametrize(
    ("coding", "packed", "reason"),
    [
        ("gzip", gzipped(b"all ") + gzipped(b"well"), ""),
        ("X-GZIP", gzipped(b"all well"), ""),
        ("identity", b"all well", ""),
        ("gzip", b"all well", "body_mismatch"),
        ("gzip", gzipped(b"all well")[:-9], "body_mismatch"),
        ("br", b"all well", "body_mismatch"),
        ("gzip", gzipped(b"all well" + bytes(5000)), "body_too_large"),
    ],
)
async def test_a_body_is_checked_whatever_its_compression(coding: str, packed: bytes, reason: str) -> None:
    """Only identity is requested, but a compressed page is read within the same limit.

    If only the status matters, any encoding passes.
    """
    async with site() as served:
        served.headers, served.body = {"Content-Encoding": coding}, packed
        url = f"http://127.0.0.1:{served.port}/"
        assert (await run(check(kind="http", url=url, expect_body=["all well"], max_body_bytes=1000)))[0] == reason
        assert served.requests[0][1]["accept-encoding"] == "identity"
        assert (await run(check(kind="http", url=url)))[0] == ""


@pytest.mark.parametrize("pooled", [False, True])
async def test_a_huge_page_fails_only_where_its_body_matters(pooled: bool) -> None:
    """A shop with a front page of three megabytes is healthy."""
    async with site() as served:
        served.body = b"all well" + bytes(3_000_000)
        settings = {"kind": "http", "url": f"http://127.0.0.1:{served.port}/", "pooled": pooled}
        assert (await run(check(**settings)))[0] == ""
        assert (await run(check(**settings, expect_headers={"x-state": "well"})))[0] == ""
        assert (await run(check(**settings, expect_body=["all well"])))[0] == ""
        for needs_the_rest in ({"expect_body": "further down"}, {"lacks": "error"}, {"expect_body_pattern": "well *$"}):
            assert (await run(check(**settings, **needs_the_rest)))[0] == "body_too_large"
        assert (await run(check(**settings, max_body_bytes=5000)))[0] == "body_too_large"


@pytest.mark.parametrize(
    ("answer", "reason"),
    [
        (b"HTTP/1.0 200 OK\r\n\r\nall well", ""),
        (b"HTTP/1.1 200 OK\r\nConnection: close\r\n\r\nall well", ""),
        (b"HTTP/1.0 200 OK\r\n\r\n", "body_mismatch"),
        (b"HTTP/1.0 200 OK\r\nX-State: all well", "connection_closed"),
        (b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nall well", "connection_closed"),
        (b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n8\r\nall well\r\n", "connection_closed"),
    ],
)
@pytest.mark.parametrize("pooled", [False, True])
async def test_a_response_without_a_length_ends_with_its_connection(answer: bytes, reason: str, pooled: bool) -> None:
    """One that ends before its declared length, or within its headers, was cut off."""
    async with tcp_server(answer=answer) as (port, _):
        url = f"http://127.0.0.1:{port}/"
        assert (await run(check(kind="http", url=url, expect_body=["all well"], pooled=pooled)))[0] == reason


async def test_http_sends_what_is_configured_and_keeps_a_pooled_connection() -> None:
    """Method, headers and body go out; two pooled attempts use one connection, two fresh ones two."""
    async with site() as served:
        url = f"http://127.0.0.1:{served.port}/orders"
        sent = check(kind="http", url=url, method="POST", headers={"X-Key": "k"}, body='{"a": 1}', pooled=True)
        runner = CheckRunner((), HOST, Network(Party("h", "z", "canary"), {}, PathMap(CanaryConfig())), Resolver(None))
        for number in range(2):
            await runner.run(sent, number, monotonic() + 10)
        line, headers, body = served.requests[0]
        assert (line, headers["x-key"], body) == ("POST /orders HTTP/1.1", "k", b'{"a": 1}')
        assert headers["host"] == f"127.0.0.1:{served.port}"
        assert served.connections == 1
        for number in range(2):
            await runner.run(check(kind="http", url=url), number, monotonic() + 10)
        assert served.connections == 3
        runner.close()


async def test_a_pooled_check_follows_its_name_to_another_address() -> None:
    """The connection to the old address is let go of when the name has another."""
    async with dns_server() as dns, site() as served:
        dns.addresses["shop.test"] = ["127.0.0.1"]
        wanted = check(kind="http", url=f"http://shop.test:{served.port}/", pooled=True)
        network, resolver = (
            Network(Party("h", "z", "canary"), {}, PathMap(CanaryConfig())),
            Resolver(f"127.0.0.1:{dns.port}"),
        )
        runner = CheckRunner((wanted,), HOST, network, resolver)
        assert (await runner.run(wanted, 0, monotonic() + 10))[1].reason == ""
        dns.addresses["shop.test"] = ["127.0.0.9"]
        await runner.refresh(10.0)
        trace, _ = await runner.run(wanted, 0, monotonic() + 10)
        assert trace.address == f"127.0.0.9:{served.port}"
        runner.close()
        resolver.close()


async def test_a_hanging_lookup_does_not_keep_a_pooled_check_at_its_old_address() -> None:
    """The other name is resolved again while the first lookup still hangs."""
    async with dns_server() as dns, dns_server() as dead, site() as served:
        dns.addresses["shop.test"], dead.mode = ["127.0.0.1"], "silent"
        checks = [
            check(kind="http", name=n, url=f"http://{n}.test:{served.port}/", pooled=True) for n in ("dead", "shop")
        ]
        resolver = Resolver(f"127.0.0.1:{dns.port}", {"dead.test": f"127.0.0.1:{dead.port}"})
        runner = CheckRunner(
            tuple(checks), HOST, Network(Party("h", "z", "canary"), {}, PathMap(CanaryConfig())), resolver
        )
        await runner.run(checks[1], 0, monotonic() + 10)
        dns.addresses["shop.test"] = ["127.0.0.9"]
        refreshing = asyncio.create_task(runner.refresh(600.0))
        async with asyncio.timeout(60):
            while (await runner.run(checks[1], 0, monotonic() + 10))[0].address != f"127.0.0.9:{served.port}":
                await asyncio.sleep(0.01)
        assert not refreshing.done()
        refreshing.cancel()
        runner.close()
        resolver.close()


async def test_addresses_of_a_check_are_probed_in_turn_under_the_name_of_its_url(tmp_path: Path) -> None:
    """Host header, SNI and the certificate's name stay the URL's; the trace says which address it was."""
    context, authority = certificate(tmp_path, hosts=("shop.test",))
    async with site(context) as served:
        shared = {"addresses": ["127.0.0.1", "127.0.0.9"], "ca_file": str(authority)}
        url = f"https://shop.test:{served.port}/"
        runner = CheckRunner((), HOST, Network(Party("h", "z", "canary"), {}, PathMap(CanaryConfig())), Resolver(None))
        for pooled in (False, True):
            wanted = check(kind="http", url=url, pooled=pooled, **shared)
            (good, good_trace), (refused, bad) = [await runner.run(wanted, n, monotonic() + 10) for n in (0, 1)]
            assert (good_trace.reason, good.address) == ("", f"127.0.0.1:{served.port}")
            assert (bad.reason, refused.address) == ("connect_refused", f"127.0.0.9:{served.port}")
            assert served.requests[-1][1]["host"] == f"shop.test:{served.port}"
        tls = check(kind="tls", host="shop.test", port=served.port, min_days=0, **shared)
        assert [(await runner.run(tls, n, monotonic() + 10))[1].reason for n in (0, 1)] == ["", "connect_refused"]
        runner.close()


async def test_http_failures_have_the_phase_in_which_they_happened(tmp_path: Path) -> None:
    """A closed port, an untrusted certificate and an unknown name have the same reasons as for the store's probes."""
    context, authority = certificate(tmp_path, hosts=("127.0.0.1",))
    async with site(context) as served, dns_server() as dns:
        url = f"https://127.0.0.1:{served.port}/"
        assert (await run(check(kind="http", url=url, ca_file=authority)))[:2] == ("", None)
        reason, phase, _ = await run(check(kind="http", url=url))
        assert (reason, phase) == ("certificate_unknown_ca", Phase.TLS)
        dns.mode = "nxdomain"
        assert (await run(check(kind="http", url="http://nobody.test/"), dns))[:2] == ("dns_nxdomain", Phase.DNS)
    assert (await run(check(kind="http", url="http://127.0.0.1:9/")))[:2] == ("connect_refused", Phase.TCP)


@pytest.mark.slow
async def test_tcp_connects_sends_and_expects() -> None:
    """Connecting is enough unless something is expected; another answer, an early end and silence differ."""
    async with tcp_server(b"220 mail ready\r\n", hold=True) as (port, _):
        assert (await run(check(kind="tcp", host="127.0.0.1", port=port)))[0] == ""
        assert (await run(check(kind="tcp", host="127.0.0.1", port=port, expect="^220 ")))[0] == ""
        silent = check(kind="tcp", host="127.0.0.1", port=port, expect="^250 ")
        assert (await run(silent, seconds=2.0))[:2] == ("deadline", Phase.WAIT)
    async with tcp_server(answer=b"+PONG\r\n") as (port, received):
        settings = {"kind": "tcp", "host": "127.0.0.1", "port": port, "send": "PING\r\n"}
        assert (await run(check(**settings, expect="PONG")))[0] == ""
        assert received == [b"PING\r\n"]
        assert (await run(check(**settings, expect="OK")))[:2] == ("answer_mismatch", Phase.SEMANTIC)
    assert (await run(check(kind="tcp", host="127.0.0.1", port=9)))[:2] == ("connect_refused", Phase.TCP)


@pytest.mark.slow
async def test_tls_reports_the_days_left_and_problems_with_the_chain(tmp_path: Path) -> None:
    """Few days are a warning beside the success. Expiry, a wrong authority and a wrong name are failures."""
    for days, reason, warning in (
        (30.0, "", None),
        (1.0, "", "certificate_expires_soon"),
        (-1.0, "certificate_expired", None),
    ):
        context, authority = certificate(tmp_path / str(days), days=days, hosts=("127.0.0.1",))
        async with site(context) as served:
            values = {"kind": "tls", "host": "127.0.0.1", "port": served.port}
            found, _, trace = await run(check(**values, ca_file=authority))
            assert found == reason
            assert (trace.warning and trace.warning.reason) == warning
            if days == 30.0:
                assert trace.tls_ms is not None
                assert trace.certificate_days == pytest.approx(days, abs=0.1)
                assert (await run(check(**values)))[0] == "certificate_unknown_ca"
                wrong_name = check(**values, ca_file=authority, server_name="other.test")
                assert (await run(wrong_name))[0] == "certificate_wrong_host"
    async with tcp_server(b"not tls at all") as (port, _):
        assert (await run(check(kind="tls", host="127.0.0.1", port=port)))[:2] == ("tls_error", Phase.TLS)


@pytest.mark.parametrize(("lifetime", "least"), [(398.0, 14.0), (90.0, 14.0), (45.0, 7.5), (6.0, 1.0)])
def test_the_expiry_warning_adapts_to_a_short_lived_certificate(lifetime: float, least: float) -> None:
    """Such a certificate never has two weeks left. A configured limit applies as it is."""
    values = {"kind": "tls", "host": "shop.test"}
    for wanted, expected in ((check(**values), least), (check(**values, min_days=30), 30.0)):
        assert isinstance(wanted, TlsCheck)
        assert (default_min_days(lifetime) if wanted.min_days is None else wanted.min_days) == expected


@pytest.mark.parametrize(
    ("mode", "expected", "reason"),
    [
        ("ok", {}, ""),
        ("ok", {"expect_answers": ["127.77.4.1", "127.77.4.2"]}, ""),
        ("ok", {"expect_answers": ["127.77.4.1"], "only": True}, "dns_wrong_answers"),
        ("ok", {"expect_answers": ["10.0.0.1"]}, "dns_wrong_answers"),
        ("ok", {"min_answers": 3}, ""),
        ("ok", {"min_answers": 4}, "dns_too_few_answers"),
        ("ok", {"type": "TXT"}, "dns_empty"),
        ("empty", {}, "dns_empty"),
        ("empty", {"min_answers": 0}, ""),
        ("truncated", {"min_answers": 3}, ""),
        ("servfail", {}, "dns_servfail"),
        ("nxdomain", {}, "dns_nxdomain"),
        ("nxdomain", {"expect_rcode": "NXDOMAIN"}, ""),
        ("ok", {"expect_rcode": "NXDOMAIN"}, "dns_wrong_rcode"),
        ("garbage", {}, "dns_malformed"),
        ("silent", {}, "dns_timeout"),
    ],
)
async def test_dns_responses_are_checked(mode: str, expected: dict[str, Any], reason: str) -> None:
    """The response code, the records and their number count. A truncated response is retried over TCP."""
    async with dns_server() as dns:
        dns.mode = mode
        seconds = 0.3 if mode == "silent" else 10.0
        wanted = check(kind="dns", query="dynamodb.local.test", **expected)
        found, _, trace = await run(wanted, dns, seconds=seconds)
        assert found == reason
        assert trace.address == f"127.0.0.1:{dns.port}"
        own = wanted.model_copy(update={"server": f"127.0.0.1:{dns.port}"})
        assert (await run(own, seconds=seconds))[0] == reason


async def test_a_host_fault_makes_checks_hang_like_table_probes() -> None:
    fault = Fault.model_validate({"kind": "canary_sick", "canary": HOST.name})
    async with site() as served:
        wanted = check(kind="tcp", host="127.0.0.1", port=served.port)
        assert (await run(wanted, seconds=0.2, faults={"f": fault}))[0] == "dns_timeout"


@pytest.mark.parametrize(
    "values",
    [
        {"kind": "http", "url": "ftp://x/"},
        {"kind": "http", "url": "http://user:secret@x/"},
        {"kind": "http", "url": "http://x/\r\nX: y"},
        {"kind": "http", "url": "http://x/", "headers": {"A": "b\r\nC: d"}},
        {"kind": "http", "url": "http://x/", "expect_json": {"a..b": 1}},
        {"kind": "http", "url": "http://x/", "expect_body_pattern": "("},
        {"kind": "http", "url": "http://x/", "method": "HEAD", "expect_body": ["ok"]},
        {"kind": "tcp", "host": "x", "port": 70000},
        {"kind": "tcp", "host": "x", "port": 7, "addresses": ["10.0.0.1:0"]},
        {"kind": "dns", "query": "x", "type": "AXFR"},
        {"kind": "smoke"},
        {"kind": "tls", "host": "x", "name": "two words"},
    ],
)
def test_a_check_that_cannot_work_is_refused_by_the_configuration(values: dict[str, Any]) -> None:
    """Wrong schemes, line breaks in headers, bad patterns and paths, unknown kinds."""
    with pytest.raises(ValidationError):
        check(**values)


def test_names_are_unique_over_checks_and_endpoints() -> None:
    """Both are what a series calls its endpoint."""
    twice = {"kind": "tcp", "name": "standard", "host": "x", "port": 1}
    with pytest.raises(ValidationError, match="twice: standard"):
        CanarySection.model_validate({"endpoints": [{"name": "standard", "host": "h"}], "checks": [twice]})
