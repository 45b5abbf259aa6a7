"""The token goes only to the right certificate, directly or through a proxy, and each failure names its cause."""

import asyncio
import contextlib
import ssl

import pytest

from canary.client.tls import reloading_context
from canary.joining.addresses import centre_url, proxy_for
from canary.joining.gateway_link import GatewayError, GatewayLink, TokenRefused, Unreachable
from collector.gateway.boards import Workload
from fivenines_core.model.join_token import pin_of
from fivenines_core.wire.assignment import Assignment, GatewayAddress
from tests.canary.joining.support import token_of
from tests.canary.kinds.connecting import started
from tests.canary.world import certificate
from tests.collector.gateway.centre import Centre
from tests.dashboards.peers import program
from tests.ports import free_port
from tests.site import site


async def fetch(url, pin, secret="secret", environ=None):
    with contextlib.closing(GatewayLink(GatewayAddress(url, pin), secret, environ or {})) as link:
        return (await link.fetch("", 0))[0]


def centre_with(tmp_path, **settings):
    centre = Centre(tmp_path, f"http://127.0.0.1:{free_port()}", **settings)
    return centre, token_of(centre, centre.add("far"))


def own_certificate(tmp_path, days):
    _, file = certificate(tmp_path, days=days, hosts=("127.0.0.1",))
    return {"certificate_file": file, "key_file": file.with_name("key.pem")}


async def test_a_pinned_certificate_is_accepted_although_it_has_expired(tmp_path):
    centre, token = centre_with(tmp_path, **own_certificate(tmp_path, days=-1))
    large = Assignment(location="far", digest="large", settings={"text": "x" * 3_000_000})
    centre.board.publish({"far": Workload(large, frozenset())}, ())
    async with centre.running():
        assert (await fetch(centre.url, token.pin, token.secret)).assignment == large
        with pytest.raises(TokenRefused, match="does not know this token"):
            await fetch(centre.url, token.pin, "wrong")


async def test_a_renewed_certificate_needs_a_trusted_authority(tmp_path, monkeypatch, request):
    centre, token = centre_with(tmp_path, **(files := own_certificate(tmp_path, days=1)))
    monkeypatch.setenv("SSL_CERT_FILE", str(files["certificate_file"]))
    reloading_context.cache_clear()
    request.addfinalizer(reloading_context.cache_clear)
    async with centre.running():
        assert (await fetch(centre.url, "an older pin", token.secret)).assignment
        with pytest.raises(GatewayError, match="another certificate"):
            await fetch(centre.url.replace("127.0.0.1", "localhost"), "an older pin", token.secret)


@pytest.mark.slow
async def test_nothing_is_sent_to_another_certificate(tmp_path):
    tls, file = certificate(tmp_path, hosts=("127.0.0.1",))
    with site(tls) as other:
        with pytest.raises(GatewayError, match=r"another certificate.*not sent"):
            await fetch(other.url(""), "the pin")
        assert other.asked == 0
        with pytest.raises(GatewayError, match="not a fivenines centre"):
            await fetch(other.url(""), pin_of(ssl.PEM_cert_to_DER_cert(file.read_text())))


async def test_a_plain_or_closed_port_is_named():
    with site() as plain, pytest.raises(GatewayError, match="does not speak TLS"):
        await fetch(f"https://127.0.0.1:{plain.port}", "pin")
    with pytest.raises(Unreachable, match=r"cannot reach .*refused"):
        await fetch(f"https://127.0.0.1:{free_port()}", "pin")


async def test_a_poll_without_a_response_is_given_up(tmp_path, monkeypatch):
    monkeypatch.setattr("canary.joining.gateway_link.RESPONSE_SECONDS", 0.05)
    monkeypatch.setattr("canary.joining.gateway_link.DOWNLOAD_SECONDS", None)
    tls, file = certificate(tmp_path)

    async def stay_silent(reader, writer):
        with contextlib.closing(writer), contextlib.suppress(OSError):
            await reader.read()

    server = await asyncio.start_server(stay_silent, "127.0.0.1", port := free_port(), ssl=tls)
    with contextlib.closing(server), pytest.raises(Unreachable, match="no response in time"):
        await fetch(f"https://127.0.0.1:{port}", pin_of(ssl.PEM_cert_to_DER_cert(file.read_text())))


@pytest.mark.peer
async def test_the_link_passes_through_tinyproxy(tmp_path):
    centre, token = centre_with(tmp_path)
    port, file = free_port(), tmp_path / "tinyproxy.conf"
    file.write_text(f"Port {port}\nListen 127.0.0.1\nBasicAuth me word\nConnectPort {centre.port}\n")
    wrong = {"HTTPS_PROXY": f"me:hidden@127.0.0.1:{port}"}
    with started([program("tinyproxy"), "-d", "-c", file], port):
        async with centre.running():
            assert await fetch(centre.url, token.pin, token.secret, {"https_proxy": f"http://me:word@127.0.0.1:{port}"})
            assert await fetch(centre.url, token.pin, token.secret, wrong | {"NO_PROXY": "127.0.0.0/8"})
            with pytest.raises(Unreachable, match=r"through the proxy .*HTTP 40[17]") as raised:
                await fetch(centre.url, token.pin, token.secret, wrong)
    assert "hidden" not in str(raised.value)


@pytest.mark.parametrize(
    ("no_proxy", "host", "is_exempt"),
    [
        ("*", "mon.example", True),
        ("a.test, .example", "mon.example", True),
        ("*.Example", "mon.example", True),
        ("ample", "mon.example", False),
        ("mon.example:8443", "mon.example", True),
        ("mon.example:443", "mon.example", False),
        ("10.0.0.0/8,::1", "10.1.2.3", True),
        ("10.0.0.0/8,[::1]", "::1", True),
        ("10.0.0.0/8", "11.1.2.3", False),
    ],
)
def test_no_proxy(no_proxy, host, is_exempt):
    chosen = proxy_for(host, 8443, {"HTTPS_PROXY": "proxy:3128", "NO_PROXY": no_proxy})
    assert chosen == (None if is_exempt else "http://proxy:3128")


def test_urls_as_people_type_them():
    for typed in ("mon.example:8443", " https://MON.example:8443/ ", "'https://mon.example:8443'"):
        assert centre_url(typed) == "https://mon.example:8443"
    assert centre_url("https://[::1]:8443/centre/") == "https://[::1]:8443/centre"
    for typed, remedy in (("http://mon:8443", "https://"), ("https://mon:x", "not valid"), ("fn1.a.b", "--token")):
        with pytest.raises(ValueError, match=remedy):
            centre_url(typed)
