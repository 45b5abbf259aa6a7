"""gRPC health checks against grpcio's server."""

from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import grpc
import pytest
from grpc_health.v1 import health, health_pb2, health_pb2_grpc

from tests.canary.kinds.connecting import check_of, issue, probe, reason, serving
from tests.canary.kinds.examples import example, quoted, reasons_in

pytestmark = pytest.mark.slow


class Health(health.HealthServicer):
    """The standard health service, with a login for one name."""

    def Check(self, request, context):  # noqa: N802
        """Refuse a wrong login, and echo it."""
        login = dict(context.invocation_metadata()).get("authorization")
        if request.service == "shop.Orders" and login != "Bearer right":
            context.abort(grpc.StatusCode.UNAUTHENTICATED, f"{login} is unknown")
        return super().Check(request, context)


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    folder, servicer = tmp_path_factory.mktemp("grpc"), Health()
    issued = issue(folder, "api", issue(folder, "ca"))
    for name, status in {"shop.Orders": "SERVING", "down": "NOT_SERVING", "starting": "UNKNOWN"}.items():
        servicer.set(name, getattr(health_pb2.HealthCheckResponse, status))
    healthy, bare = grpc.server(ThreadPoolExecutor(2)), grpc.server(ThreadPoolExecutor(1))
    health_pb2_grpc.add_HealthServicer_to_server(servicer, healthy)
    credentials = grpc.ssl_server_credentials([(issued.key_file.read_bytes(), issued.file.read_bytes())])
    ports = {
        "port": healthy.add_insecure_port("127.0.0.1:0"),
        "tls_port": healthy.add_secure_port("127.0.0.1:0", credentials),
        "bare_port": bare.add_insecure_port("127.0.0.1:0"),
    }
    healthy.start()
    bare.start()
    yield SimpleNamespace(folder=folder, **ports)
    healthy.stop(None).wait()
    bare.stop(None).wait()


def test_the_example_passes(server, monkeypatch):
    monkeypatch.chdir(server.folder)
    (server.folder / "orders_token").write_text("right\n")
    text = example("network.md", "gRPC") + f"defaults: {{ca_file: {server.folder}/ca.pem}}"
    assert reasons_in(text, orders=f"127.0.0.1:{server.port}", api=f"localhost:{server.tls_port}") == ["ok", "ok"]


@pytest.mark.parametrize(
    ("service", "expected", "detail", "response"),
    [
        ("down", "grpc_not_serving", None, "NOT_SERVING"),
        ("starting", "grpc_not_serving", None, "UNKNOWN"),
        ("other", "grpc_error", "NOT_FOUND: it does not know this service", ""),
        ("shop.Orders", "login_refused", "UNAUTHENTICATED", "Bearer *** is unknown"),
    ],
)
def test_a_failure_has_its_reason_and_the_servers_message(server, service, expected, detail, response):
    trace = probe(f"grpc://127.0.0.1:{server.port}/{service}", headers={"Authorization": "Bearer wrong"})
    assert (reason(trace), trace.verdict.detail, quoted(trace)) == (expected, detail, response)


def test_a_server_without_the_health_service_is_named(server):
    assert "no health service" in probe(f"grpc://127.0.0.1:{server.bare_port}").verdict.detail


def test_the_certificate_is_verified_at_a_configured_address(server):
    settings = {"addresses": [f"127.0.0.1:{server.tls_port}"], "ca_file": server.folder / "ca.pem", "min_days": 85}
    right, wrong = (probe(f"grpcs://{name}.test", **settings) for name in ("api", "other"))
    assert (reason(right), right.warning.reason) == ("ok", "certificate_expires_soon")
    assert reason(wrong) == "certificate_wrong_host"


def test_the_wrong_scheme_fails(server):
    assert reason(probe(f"grpc://127.0.0.1:{server.tls_port}")) in ("connection_closed", "connection_reset")
    assert reason(probe(f"grpcs://127.0.0.1:{server.port}")) in ("tls_error", "connection_reset")


@pytest.mark.parametrize(
    "reply", [b"", b"HTTP/1.1 400 Bad Request\r\n\r\n", bytes(64)], ids=["nothing", "HTTP/1", "zeros"]
)
def test_a_server_of_another_kind_fails(reply):
    with serving(lambda sock: sock.recv(4096) and sock.sendall(reply)) as port:
        assert reason(probe(f"grpc://127.0.0.1:{port}")) in ("connection_closed", "connection_reset", "protocol_error")


@pytest.mark.parametrize(
    ("url", "settings", "remedy"),
    [
        ("grpc://api", {}, "HOST:PORT"),
        ("grpc://api:1", {"service": "shop.Orders"}, "in the URL"),
        ("grpc://api:1", {"headers": {"grpc-timeout": "1S"}}, "does not allow"),
    ],
)
def test_a_mistake_is_refused_with_its_remedy(url, settings, remedy):
    with pytest.raises(ValueError, match=remedy):
        check_of(url, **settings)
