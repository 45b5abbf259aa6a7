"""The policies for outgoing connections and for listening, as the components use them."""

import asyncio
import ssl
from collections.abc import Iterator
from pathlib import Path

import aiohttp
import pytest

from cfa.config import CollectorTlsConfig
from fivenines.config import parse
from fivenines.embedded.wiring import resolve_monitoring
from fivenines_core.io import http_client
from fivenines_core.io.certificates import verifying_context
from fivenines_core.io.client_tls import collector_tls
from fivenines_core.io.http_client import http_session, proxy_of
from fivenines_core.io.requests_trust import system_trust
from tests.canary.world import certificate
from tests.site import site


@pytest.fixture
def private_site(tmp_path: Path) -> Iterator[tuple[str, Path]]:
    """The URL of a site, and the file of its private CA."""
    context, file = certificate(tmp_path, days=30, hosts=("127.0.0.1",))
    with site(tls=context) as shop:
        yield f"https://127.0.0.1:{shop.port}/", file


@pytest.mark.slow
async def test_sessions_and_requests_trust_the_system(private_site, monkeypatch):
    requests = pytest.importorskip("requests")
    url, file = private_site
    monkeypatch.setenv("SSL_CERT_FILE", str(file))
    monkeypatch.setenv("no_proxy", "*")
    monkeypatch.setattr(http_client, "_SYSTEM_TRUST", http_client._SystemTrust(ssl.PROTOCOL_TLS_CLIENT))
    flags = verifying_context(None).verify_flags
    assert flags & (ssl.VERIFY_X509_PARTIAL_CHAIN | ssl.VERIFY_X509_STRICT) == ssl.VERIFY_X509_PARTIAL_CHAIN
    async with http_session() as session, session.get(url) as response:
        assert response.ok
        with pytest.raises(aiohttp.ClientSSLError):
            await session.get(url.replace("127.0.0.1", "localhost"))
    with system_trust():
        assert (await asyncio.to_thread(requests.get, url, timeout=5)).ok
    with pytest.raises(requests.exceptions.SSLError):
        await asyncio.to_thread(requests.get, url, timeout=5)


async def test_collector_files_are_read_only_for_https(private_site):
    url, file = private_site
    assert collector_tls(CollectorTlsConfig(ca_file=file.with_name("none")), "http://a") is None
    async with http_session(collector_tls(CollectorTlsConfig(ca_file=file), "http://a", url)) as session:
        assert (await session.get(url)).ok


@pytest.mark.parametrize(
    ("host", "is_direct"),
    [("10.1.2.3", True), ("11.1.2.3", False), ("[fd00::1]:81", True), ("a.test", True), ("a.test:81", False)],
)
def test_no_proxy_takes_networks_and_ports(monkeypatch, host, is_direct):
    monkeypatch.setenv("http_proxy", "proxy.test")
    monkeypatch.setenv("no_proxy", "[odd, .,10.0.0.0/8 fd00::/8,a.test:80")
    assert proxy_of(f"http://{host}/") == (None if is_direct else "http://proxy.test")


@pytest.mark.parametrize(
    ("text", "link"),
    [
        ("console: {host: 0.0.0.0}", "http://127.0.0.1:8080"),
        ("console: {host: '::'}", "http://[::1]:8080"),
        ("console: {host: 'fd00::1'}", "http://[fd00::1]:8080"),
        ("cfa: {console_url: 'http://0.0.0.0:81/up'}", "http://127.0.0.1:81/up"),
        ("cfa: {console_url: 'https://[::]'}", "https://[::1]"),
        ("cfa: {console_url: 'http://10.0.0.0'}", "http://10.0.0.0"),
    ],
)
def test_links_can_be_opened(tmp_path, text, link):
    assert resolve_monitoring(parse(text, ""), tmp_path).cfa.console_url == link
