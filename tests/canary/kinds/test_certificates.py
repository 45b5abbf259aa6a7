"""Server certificates, their expiry, and client certificates, in https and tls checks."""

import asyncio
import ssl
import time

import pytest
import uvloop

from canary.client import attempt
from canary.client.tls import ssl_context
from canary.config.connection import ConnectionSettings
from tests.canary.kinds.connecting import (
    attempts,
    check_of,
    issue,
    nginx,
    over_tls,
    probe,
    read_head,
    reason,
    respond_ok,
    runner_of,
    serving,
)
from tests.ports import free_port

SCHEMES = pytest.mark.parametrize("scheme", ["https", "tls"])
VERSIONS = pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3], ids=["1.2", "1.3"])
REFUSED = "client_certificate_refused"


@pytest.fixture
def root(tmp_path):
    return issue(tmp_path, "root", days=89)


@SCHEMES
def test_the_certificate_of_the_chain_that_expires_first_is_named(tmp_path, root, scheme):
    shop = issue(tmp_path, "shop", issue(tmp_path, "Intermediate R3", root, days=3), days=10)
    with serving(over_tls(shop.server_context())) as port:
        url = f"{scheme}://127.0.0.1:{port}"
        trace = probe(url, ca_file=root.file)
        assert (reason(trace), trace.warning.reason) == ("ok", "certificate_expires_soon")
        assert "Intermediate R3" in trace.warning.detail
        assert trace.certificate_days == pytest.approx(3, abs=0.1)
        assert probe(url, ca_file=root.file, min_days=2).warning is None


def test_an_expired_certificate_outside_the_verified_chain_is_ignored(tmp_path, root):
    shop = issue(tmp_path, "shop", root)
    shop.file.write_bytes(shop.file.read_bytes() + issue(tmp_path, "retired", days=-1).file.read_bytes())
    with serving(over_tls(shop.server_context())) as port:
        trace = probe(f"https://127.0.0.1:{port}", ca_file=root.file)
    assert (reason(trace), trace.warning) == ("ok", None)


@SCHEMES
def test_without_verification_any_certificate_passes_and_its_expiry_is_still_reported(tmp_path, root, scheme):
    with serving(over_tls(issue(tmp_path, "appliance", days=-5).server_context())) as port:
        url, settings = f"{scheme}://127.0.0.1:{port}", {"ca_file": root.file, "server_name": "other.test"}
        assert reason(probe(url, **settings)).startswith("certificate_")
        trace = probe(url, **settings, verify=False)
        assert (reason(trace), trace.warning.reason) == ("ok", "certificate_expires_soon")
        assert probe(url, **settings, verify=False, min_days=0).warning is None


@SCHEMES
def test_the_server_name_is_sent_and_verified_without_its_trailing_dot(tmp_path, root, scheme):
    context, names = issue(tmp_path, "shop", root).server_context(), []
    context.sni_callback = lambda _sock, name, _context: names.append(name)
    with serving(over_tls(context)) as port:
        trace = probe(f"{scheme}://shop.test.", ca_file=root.file, addresses=[f"127.0.0.1:{port}"])
        other = probe(f"{scheme}://127.0.0.1:{port}", ca_file=root.file, server_name="other.test")
    assert (reason(trace), reason(other), names) == ("ok", "certificate_wrong_host", ["shop.test", "other.test"])


def test_a_context_can_verify_the_chain_without_the_name(root):
    context = ssl_context(ConnectionSettings(ca_file=root.file), check_name=False)
    assert (context.verify_mode, context.check_hostname) == (ssl.CERT_REQUIRED, False)


async def test_a_pooled_connection_warns_at_every_probe_and_notices_the_renewal(tmp_path, root, monkeypatch):
    context = issue(tmp_path, "shop", root, days=3).server_context()
    with serving(over_tls(context)) as port:
        check = check_of(f"https://127.0.0.1:{port}", ca_file=root.file, pooled=True)
        with runner_of(check) as runner:

            async def is_new_and_warns():
                trace, _ = await runner.run(check, 0, time.monotonic() + 60)
                return trace.tls_ms is not None, trace.warning is not None

            assert [await is_new_and_warns(), await is_new_and_warns()] == [(True, True), (False, True)]
            renewed = issue(tmp_path, "shop", root)
            context.load_cert_chain(renewed.file, renewed.key_file)
            monkeypatch.setattr(attempt, "RECHECK_CERTIFICATE_SECONDS", 0)
            assert [await is_new_and_warns(), await is_new_and_warns()] == [(True, False), (False, False)]


def requiring_client_certificates(tmp_path, root, version, mode=ssl.CERT_REQUIRED):
    context = issue(tmp_path, "shop", root).server_context()
    context.load_verify_locations(root.file)
    context.verify_mode, context.maximum_version = mode, version
    return context


def clients(tmp_path, root):
    """The settings for a good certificate, a foreign one, an expired one and none."""
    issued = issue(tmp_path, "good", root), issue(tmp_path, "foreign"), issue(tmp_path, "old", root, days=-1)
    return [{"ca_file": root.file} | settings for settings in (*(client.as_client for client in issued), {})]


def expected_reasons(scheme, version):
    """In TLS 1.3, a tls check without a client certificate has all that it wants before the server refuses it."""
    return ["ok", REFUSED, REFUSED, "ok" if (scheme, version) == ("tls", ssl.TLSVersion.TLSv1_3) else REFUSED]


@pytest.mark.slow
@SCHEMES
@VERSIONS
def test_a_refusal_by_an_alert_names_the_client_certificate(tmp_path, root, scheme, version):
    with serving(over_tls(requiring_client_certificates(tmp_path, root, version))) as port:
        reasons = [reason(probe(f"{scheme}://127.0.0.1:{port}", **settings)) for settings in clients(tmp_path, root)]
    assert reasons == expected_reasons(scheme, version)


@pytest.mark.slow
@SCHEMES
@VERSIONS
async def test_a_refusal_without_an_alert_names_the_client_certificate(tmp_path, root, scheme, version):
    """The servers of asyncio just hang up."""

    async def handle(reader, writer):
        if await reader.read(4096):
            writer.write(b"HTTP/1.0 200 OK\r\n\r\n")
        writer.close()

    context = requiring_client_certificates(tmp_path, root, version)
    async with await asyncio.start_server(handle, "127.0.0.1", 0, ssl=context) as server:
        url = f"{scheme}://127.0.0.1:{server.sockets[0].getsockname()[1]}"
        reasons = [reason(*await attempts(check_of(url, **settings))) for settings in clients(tmp_path, root)]
    assert reasons == expected_reasons(scheme, version)


@VERSIONS
@pytest.mark.parametrize("tickets", [0, 2])
def test_a_crash_is_not_blamed_on_an_optional_client_certificate(tmp_path, root, version, tickets):
    context = requiring_client_certificates(tmp_path, root, version, ssl.CERT_OPTIONAL)
    context.num_tickets = tickets
    with serving(over_tls(context, read_head)) as port:
        assert reason(probe(f"https://127.0.0.1:{port}", ca_file=root.file)) == "connection_closed"


@VERSIONS
def test_a_tls_check_passes_if_the_server_accepts_its_certificate_and_then_closes(tmp_path, root, version):
    with serving(over_tls(requiring_client_certificates(tmp_path, root, version), lambda _: None)) as port:
        assert reason(probe(f"tls://127.0.0.1:{port}", **clients(tmp_path, root)[0])) == "ok"


@SCHEMES
def test_a_server_without_tls_is_a_failed_handshake(root, scheme):
    with serving(lambda sock: (sock.recv(4096), sock.sendall(b"HTTP/1.1 400 Bad\r\n\r\n"), respond_ok(sock))) as port:
        assert reason(probe(f"{scheme}://127.0.0.1:{port}", ca_file=root.file)) == "tls_error"


@pytest.mark.peer
@pytest.mark.parametrize("version", ["TLSv1.2", "TLSv1.3"])
def test_nginx_with_client_certificates(tmp_path, root, version):
    shop, port = issue(tmp_path, "shop", root), free_port()
    server = f"""server {{
        listen 127.0.0.1:{port} ssl; ssl_protocols {version};
        ssl_certificate {shop.file}; ssl_certificate_key {shop.key_file};
        ssl_client_certificate {root.file}; ssl_verify_client on;
        return 200 $ssl_client_s_dn;
    }}"""
    with nginx(tmp_path, server, port):
        traces = [probe(f"https://127.0.0.1:{port}", **settings) for settings in clients(tmp_path, root)]
    assert [reason(trace) for trace in traces] == ["ok", REFUSED, REFUSED, REFUSED]
    assert traces[0].body == b"CN=good"


@SCHEMES
def test_an_unusable_client_certificate_is_a_configuration_problem(tmp_path, root, scheme):
    settings = {"ca_file": root.file, "certificate_file": root.file, "key_file": issue(tmp_path, "other").key_file}
    with pytest.raises(ValueError, match=r"certificate_file: .* does not begin with the certificate of the key"):
        uvloop.run(attempts(check_of(f"{scheme}://127.0.0.1:{free_port()}", **settings)))


def test_a_warning_after_a_redirect_names_the_host_of_that_certificate(tmp_path, root):
    def redirect(sock):
        read_head(sock)
        sock.sendall(b"HTTP/1.1 302 Found\r\nLocation: https://localhost:%d/\r\nContent-Length: 0\r\n\r\n" % login_port)

    shop, login = issue(tmp_path, "shop", root), issue(tmp_path, "login", root, days=3)
    with (
        serving(over_tls(login.server_context())) as login_port,
        serving(over_tls(shop.server_context(), redirect)) as port,
    ):
        trace = probe(f"https://127.0.0.1:{port}", ca_file=root.file, follow=True, ip=4)
    assert trace.warning.detail.endswith(" UTC for localhost")
