"""The examples in "Count real traffic", with the real client library, HAProxy and OpenTelemetry's instrumentation."""

import asyncio
import contextlib
import os
import re
import sys
from pathlib import Path

import pytest
from aiohttp import web

from fivenines.commands.checking.check_counters import check_counters
from fivenines.commands.checking.check_pushed import check_pushed
from fivenines.config import parse
from fivenines_core.wire.categories import Outcome, Source
from tests.collector.samples import running
from tests.collector.scrape.fake_server import counted, eventually
from tests.collector.scrape.replica_servers import serving
from tests.ports import free_port

DOCS = Path(__file__).parents[2] / "docs"
PAGES = ("guide/traffic.md", "reference/opentelemetry.md")
GUIDE = "".join((DOCS / page).read_text(encoding="utf-8") for page in PAGES)
SERVED = """
count_request("/health", "", 200)
count_request("/cart", "acme", 200)
count_request("/cart", "acme", 404)
count_request("/cart", "birch", 503)
print("ready", flush=True)
input()
"""
BALANCER = """
defaults
    mode http
    timeout connect 60s
    timeout client 60s
    timeout server 60s
frontend api
    bind 127.0.0.1:{port}
    use_backend no_servers if {{ path /dropped }}
    default_backend servers
backend no_servers
backend servers
    server one 127.0.0.1:{server}
"""
CALLER = """
import contextlib, requests
from opentelemetry.metrics import get_meter_provider

requests.get("http://127.0.0.1:{port}/200")
get_meter_provider().force_flush()
for status in (200, 404, 503):
    requests.get(f"http://127.0.0.1:{port}/{{status}}")
requests.get("http://localhost:{port}/500")  # not the service's host
with contextlib.suppress(requests.ConnectionError):
    requests.get("http://127.0.0.1:{port}/dropped")
"""


def example(containing):
    return next(block for block in re.findall(r"```\w+\n(.*?)```", GUIDE, re.DOTALL) if containing in block)


async def respond_as_asked(request):
    if request.path == "/dropped":
        request.transport.abort()
        return web.Response()
    return web.Response(status=int(request.path[1:]))


@contextlib.asynccontextmanager
async def started(*command, **options):
    pipe = asyncio.subprocess.PIPE
    process = await asyncio.create_subprocess_exec(*command, stdin=pipe, stdout=pipe, **options)
    try:
        yield process
    finally:
        with contextlib.suppress(ProcessLookupError):
            process.kill()
        await process.wait()


@pytest.mark.slow
async def test_a_client_librarys_counter_is_read_without_the_health_checks():
    port = free_port()
    settings = example("part: tenant").replace("10.0.1.5:9090", f"127.0.0.1:{port}")
    config = parse(settings + "collector: {scrape_timeout_seconds: 60}", "fivenines.yaml")
    program = example("start_http_server").replace("9090", f"{port}, '127.0.0.1'")
    async with started(sys.executable, "-c", program + SERVED) as server:
        await server.stdout.readline()
        (result,) = await check_counters(config.collector)
    assert [result.message, *result.breakdown.lines(), *result.doubts] == example("2 tenants").splitlines()


@pytest.mark.peer("haproxy")
async def test_haproxy_counts_the_requests_that_reach_no_server(config_of, tmp_path):
    port, exporter = free_port(), f"127.0.0.1:{free_port()}"
    settings = parse(example("haproxy_frontend").replace("10.0.0.2:8405", exporter), "fivenines.yaml").collector
    config = config_of(service_counters=settings.service_counters, scrape_interval_seconds=0.05)
    async with serving(respond_as_asked) as server:
        metrics = example("prometheus-exporter").replace("10.0.0.2:8405", exporter)
        (tmp_path / "haproxy.cfg").write_text(BALANCER.format(port=port, server=server) + metrics)
        async with started("haproxy", "-db", "-f", tmp_path / "haproxy.cfg"), running(config) as client:
            await eventually(client, lambda entries: any(state.up for entry in entries for state in entry.targets))
            for path in ("200", "200", "404", "500", "dropped"):
                async with client.session.get(f"http://127.0.0.1:{port}/{path}") as response:
                    await response.read()
            entries = await eventually(client, lambda entries: sum(counted(entries).values()) >= 5)
    assert counted(entries) == {Outcome.SUCCESS: 3, Outcome.SERVER_FAULT: 2}
    counts = {(entry.source, each.series.source, each.series.resource) for entry in entries for each in entry.readings}
    assert counts == {(Source.CUSTOMER, Source.CUSTOMER, "api/requests")}
    assert {(entry.source, state.role) for entry in entries for state in entry.targets} == {(Source.SERVER, "client")}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("conventions", "temporality"), [("", "cumulative"), ("http", "delta"), ("http/dup", "cumulative")]
)
async def test_an_instrumented_callers_requests_count_once(config_of, tmp_path, monkeypatch, conventions, temporality):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", str(Path(sys.executable).parent), prepend=os.pathsep)
    monkeypatch.setenv("OTEL_SEMCONV_STABILITY_OPT_IN", conventions)
    monkeypatch.setenv("OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE", temporality)
    token_file = tmp_path / ".fivenines/secrets/collector_token"
    token_file.parent.mkdir(parents=True)
    token_file.touch(mode=0o600)
    token_file.write_text("a-token-for-pushing-metrics\n")
    port = free_port()
    settings = example("hosts:").replace("api.example", "127.0.0.1")
    config = parse(f"{settings}collector: {{port: {port}}}", "fivenines.yaml")
    collector = config_of(port=port, token_file=token_file, customers=config.collector.customers)
    async with serving(respond_as_asked) as server, running(collector):
        (before,) = await check_pushed(config)
        (tmp_path / "app.py").write_text(CALLER.format(port=server))
        async with started("sh", "-c", example("OTEL_SERVICE_NAME").replace("8081", str(port))) as caller:
            assert await caller.wait() == 0
        (after,) = await check_pushed(config)
    assert before.message.endswith(f"{port}/v1/otlp/v1/metrics with the token in .fivenines/secrets/collector_token")
    assert after.message == example("from web-app").strip()
