"""Delivery with logins, certificates and proxies, and when a heartbeat counts as accepted."""

import ssl
from base64 import b64encode
from pathlib import Path
from typing import Any

import pytest
from aiohttp import web
from pydantic import ValidationError

from cfa.config.destinations import Access, Destination, Heartbeat
from cfa.delivery.destinations.alertmanager import AlertmanagerDestination
from cfa.delivery.destinations.port import DeliveryFailed
from cfa.delivery.destinations.webhook import WebhookDestination
from cfa.delivery.heartbeat import HeartbeatSender as Sender
from fivenines_core.io.http_client import proxy_of
from tests.cfa.delivery.destinations.samples import CONTEXT, notification, written
from tests.cfa.mail_server import certificate
from tests.cfa.shell_world import EPOCH, serving


class Door:
    """A receiver that notes what was asked of whom, and says what it is told to."""

    def __init__(self, says: str = "") -> None:
        self.says = says
        self.tenants: list[str | None] = []
        self.asked: list[tuple[str, str | None]] = []

    async def take(self, request: web.Request) -> web.Response:
        """Takes everything."""
        self.asked.append((request.raw_path, request.headers.get("Authorization")))
        self.tenants.append(request.headers.get("X-Scope-OrgID"))
        return web.Response(text=self.says)

    def application(self) -> web.Application:
        """For :func:`serving`."""
        app = web.Application()
        app.router.add_route("*", "/{path:.*}", self.take)
        return app


async def test_an_alertmanager_is_reached_by_login_and_by_an_address_in_a_file(tmp_path: Path) -> None:
    """Alerts go below the address with user and password, whether it is written down or in a file, with its path or without."""
    login = Access(username="fivenines", password_file=written(tmp_path, "pass:wörd", "password"))
    door = Door()
    async with serving(door.application()) as url:
        for address in (url, f"{url}/", written(tmp_path, url), written(tmp_path, f"{url}/api/v2/alerts", "whole")):
            place = AlertmanagerDestination("am", address, CONTEXT, login)
            await place.send(notification(), EPOCH)
            await place.close()
    shown = f"Basic {b64encode('fivenines:pass:wörd'.encode()).decode()}"
    assert door.asked == [("/api/v2/alerts", shown)] * 4


async def test_mimirs_alertmanager_is_told_the_tenant() -> None:
    """Below its prefix; without a tenant there is no such header."""
    door = Door()
    async with serving(door.application()) as url:
        for tenant in ("team-a", ""):
            configured = Destination(kind="alertmanager", url=f"{url}/alertmanager", tenant=tenant)
            place = AlertmanagerDestination("am", configured.url, CONTEXT, configured)
            await place.send(notification(), EPOCH)
            await place.close()
    assert (door.asked[0][0], door.tenants) == ("/alertmanager/api/v2/alerts", ["team-a", None])


async def test_a_receiver_that_asks_for_a_certificate_gets_ours(tmp_path: Path) -> None:
    """Without one the handshake fails, and the delivery with it."""
    pem, key = certificate(tmp_path)
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=pem)
    tls.load_cert_chain(pem, key)
    tls.verify_mode = ssl.CERT_REQUIRED
    door = Door()
    runner = web.AppRunner(door.application())
    await runner.setup()
    site = web.TCPSite(runner, "127.77.7.1", 0, ssl_context=tls)
    await site.start()
    url = f"https://127.77.7.1:{runner.addresses[0][1]}/"
    try:
        stranger = WebhookDestination("hook", url, CONTEXT, Access(ca_file=pem))
        with pytest.raises(DeliveryFailed):
            await stranger.send(notification(), EPOCH)
        known = WebhookDestination("hook", url, CONTEXT, Access(ca_file=pem, certificate_file=pem, key_file=key))
        await known.send(notification(), EPOCH)
        await stranger.close()
        await known.close()
    finally:
        await runner.cleanup()
    assert len(door.asked) == 1


async def test_pages_leave_through_the_proxy_of_the_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    """The proxy is asked for the whole address; its own password is in no error."""
    door = Door()
    async with serving(door.application()) as url:
        monkeypatch.setenv("http_proxy", url)
        place = WebhookDestination("hook", "http://hooks.example.test/page", CONTEXT)
        await place.send(notification(), EPOCH)
    monkeypatch.setenv("http_proxy", "http://user:SECRET@127.77.7.1:1")
    with pytest.raises(DeliveryFailed) as caught:
        await place.send(notification(), EPOCH)
    await place.close()
    assert [path for path, _ in door.asked] == ["http://hooks.example.test/page"]
    assert "SECRET" not in str(caught.value)


@pytest.mark.parametrize(
    ("address", "proxy"),
    [
        ("https://hooks.test/a", "http://proxy.test:3128"),
        ("http://hooks.test/a", None),
        ("https://inside.corp.test:8443/a", None),
        ("https://127.0.0.1:9093", None),
        ("https://localhost", None),
    ],
)
def test_which_addresses_need_the_proxy(monkeypatch: pytest.MonkeyPatch, address: str, proxy: str | None) -> None:
    """Those of its scheme, but for ``no_proxy`` and this machine; a proxy without a scheme is one over HTTP."""
    for name in ("http_proxy", "HTTP_PROXY", "all_proxy", "ALL_PROXY", "NO_PROXY"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("https_proxy", "proxy.test:3128")
    monkeypatch.setenv("no_proxy", ".corp.test")
    assert proxy_of(address) == proxy


@pytest.mark.parametrize(
    ("said", "outcome"),
    [
        ("OK", "sent"),
        ("", "sent"),
        ("Got it, thanks.", "sent"),
        ("OK (not found)", "failed"),
        ("OK (rate limited)", "failed"),
    ],
)
async def test_only_a_heartbeat_that_counts_is_sent(said: str, outcome: str) -> None:
    """A receiver may answer 200 and ignore it; then the status says why."""
    async with serving(Door(said).application()) as url:
        sender = Sender(Heartbeat(url=url), lambda: True, {})
        assert await sender.beat() == outcome
        await sender.close()
    assert (said in (sender.error or "")) == (outcome == "failed") or not said


@pytest.mark.parametrize(
    ("change", "problem"),
    [
        ({"username": "a"}, "username and password_file belong together"),
        ({"certificate_file": "a"}, "certificate_file and key_file belong together"),
        ({"username": "a", "password_file": "b", "token_file": "c"}, "either token_file or username"),
    ],
)
def test_half_a_login_is_refused(change: dict[str, Any], problem: str) -> None:
    """With what is missing."""
    with pytest.raises(ValidationError, match=problem):
        Destination.model_validate({"kind": "alertmanager", "url": "http://am.test", **change})
