"""A running canary applies new settings, from its own event loop or another."""

import asyncio
import contextlib
from types import SimpleNamespace

import pytest
from aiohttp import web
from prometheus_client import generate_latest

from canary.config.transport import SpoolConfig
from canary.kinds.registry import CanarySection
from canary.running import process
from canary.running.live_config import LiveConfig, needs_restart
from fivenines.embedded.loop_thread import run_in_own_loop
from fivenines_core.model.inventory import Inventory
from tests.canary.web_server import server, short
from tests.canary.world import certificate, collector_server
from tests.ports import free_port


async def until(condition):
    async with asyncio.timeout(60):
        while not condition():
            await asyncio.sleep(0.01)


def hourly(name, **written):
    return short(name=name, cadence_seconds=1e9, deadline_seconds=60, **written)


@contextlib.asynccontextmanager
async def canary(folder, *checks):
    """Run a canary in its own thread, as ``up`` does."""
    async with collector_server() as collector:
        first = CanarySection(
            zones=("az1",),
            hosts_per_zone=1,
            checks=checks,
            collectors=(collector.url,),
            spool=SpoolConfig(dir=folder),
            admin_ports={"az1": free_port()},
        )
        live, admins = LiveConfig(first), []

        async def serve(admin, *address):
            admins.append(admin)
            await admin.run(*address)

        ports = process.Ports(serve=serve)
        task = asyncio.create_task(run_in_own_loop(lambda _: process.run(live, "az1", ports=ports), asyncio.Event()))

        async def stop():
            task.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await task

        try:
            await until(lambda: admins)
            yield SimpleNamespace(
                change=lambda *checks, **more: live.change(first.model_copy(update={"checks": checks, **more})),
                stop=stop,
                live=live,
                collector=collector,
                metrics=lambda: generate_latest(admins[0]._metrics.registry).decode(),
            )
        finally:
            await stop()


def paths(site):
    return [request.path for request in site.requests]


def held(release, **response):
    """Return a handler that responds once ``release`` is set."""

    async def handle(_):
        await release.wait()
        return web.Response(**response)

    return handle


async def test_a_change_leaves_another_checks_probe_in_flight_and_its_retry_alone(tmp_path):
    release = asyncio.Event()
    async with server({"/orders": held(release, status=500)}) as site:
        orders, blog = hourly("orders", post=f"{site.url}/orders"), hourly("blog", url=f"{site.url}/blog")
        async with canary(tmp_path, orders) as running:
            await until(lambda: site.requests)
            await running.change(blog, orders, inventory=Inventory(digests={"az1": "second"}))
            await until(lambda: "/blog" in paths(site))
            release.set()
            await until(lambda: paths(site).count("/orders") == 2)
            reports = (batch.health.report for batch in running.collector.batches if batch.health)
            assert ("second", 2) in {(report.digest, report.checks) for report in reports if report}


async def test_a_check_keeps_one_series_of_metrics_when_its_position_changes(tmp_path):
    async with server() as site:
        shop, blog = short(name="shop", url=site.url, cadence_seconds=0.05), hourly("blog", url=site.url)
        async with canary(tmp_path, shop) as running:
            await until(lambda: len(site.requests) > 2)
            await running.change(blog, shop)
            sent = len(site.requests)
            await until(lambda: len(site.requests) > sent + 3)
            series = [line.rpartition(" ")[0] for line in running.metrics().splitlines() if '"shop"' in line]
            assert len(series) == len(set(series)) > 0


@pytest.mark.slow
async def test_a_check_without_its_file_stops_no_other_and_runs_once_it_has_it(tmp_path, monkeypatch):
    monkeypatch.setattr(process, "RETRY_SECONDS", 0.05)
    token = tmp_path / "token"

    def unusable():
        reports = [batch.health.report for batch in running.collector.batches if batch.health and batch.health.report]
        return [check.check for check in reports[-1].unusable] if reports else None

    async with server() as site:
        shop = short(name="shop", url=f"{site.url}/shop", cadence_seconds=0.05)
        api = short(name="api", url=f"{site.url}/api", cadence_seconds=0.05, token_file=str(token))
        async with canary(tmp_path, shop, api) as running:
            await until(lambda: unusable() == ["api"] and len(site.requests) > 2)
            assert set(paths(site)) == {"/shop"}
            token.write_text("a" * 32)
            await until(lambda: unusable() == [] and "/api" in paths(site))


async def test_another_name_server_sends_no_write(tmp_path):
    async with server() as site:
        checks = hourly("orders", post=f"{site.url}/orders"), hourly("blog", url=f"{site.url}/blog")
        async with canary(tmp_path, *checks) as running:
            await until(lambda: len(site.requests) == 2)
            await running.change(*checks, resolver=f"127.0.0.1:{free_port()}")
            await until(lambda: paths(site).count("/blog") == 2)
            assert paths(site).count("/orders") == 1


@pytest.mark.slow
async def test_a_change_loads_the_changed_code_of_a_python_check(tmp_path):
    def version(name):
        code = f"import pathlib\nasync def ask(context):\n    pathlib.Path({str(tmp_path / name)!r}).touch()\n"
        (tmp_path / "own.py").write_text(code)
        return short(name="own", python=f"{tmp_path}/own.py:ask", cadence_seconds=0.05)

    async with canary(tmp_path, version("first")) as running:
        await until((tmp_path / "first").exists)
        await running.change(version("second"))
        await until((tmp_path / "second").exists)


async def test_a_change_renews_pooled_connections_only_if_their_certificates_have_changed(tmp_path):
    context, authority = certificate(tmp_path / "tls", hosts=("127.0.0.1",))
    clients = []

    async def respond(reader, writer):
        with contextlib.closing(writer), contextlib.suppress(OSError, asyncio.IncompleteReadError):
            while await reader.readuntil(b"\r\n\r\n"):
                clients.append(writer.get_extra_info("peername"))
                writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")

    async def clients_after_change():
        await running.change(short(**shop))
        sent = len(clients) + 1
        await until(lambda: len(clients) > sent + 1)
        return set(clients[sent:])

    async with await asyncio.start_server(respond, "127.0.0.1", 0, ssl=context) as site:
        url = f"https://127.0.0.1:{site.sockets[0].getsockname()[1]}"
        shop = {"name": "shop", "url": url, "pooled": True, "ca_file": str(authority), "cadence_seconds": 0.1}
        async with canary(tmp_path, short(**shop)) as running:
            await until(lambda: len(clients) > 1)
            assert set(clients) & await clients_after_change()
            authority.write_text(authority.read_text() + "\n")
            old = set(clients)
            assert await clients_after_change() - old


@pytest.mark.parametrize("is_stopped", [True, False])
async def test_a_journey_removes_what_it_was_creating_at_a_stop_or_at_its_removal(tmp_path, is_stopped):
    release = asyncio.Event()
    async with server({"/carts": held(release, text='{"id": 7}')}) as site:
        create, remove = (
            {"post": f"{site.url}/carts", "keep": {"id": "id"}},
            {"delete": "/carts/{{id}}", "always": True},
        )
        async with canary(tmp_path, hourly("buy", steps=[create, "/look", remove])) as running:
            await until(lambda: site.requests)
            ending = asyncio.create_task(running.stop() if is_stopped else running.change())
            await asyncio.wait([ending], timeout=0.1)
            release.set()
            await ending
            await until(lambda: "/carts/7" in paths(site))


async def test_a_canary_that_is_not_running_starts_with_the_latest_settings():
    live, latest = LiveConfig(CanarySection()), CanarySection(cadence_seconds=5)
    await live.change(latest)
    with live.followed_by(pytest.fail) as config:
        assert config is latest


@pytest.mark.parametrize(
    ("change", "restarts"),
    [
        ({"cadence_seconds": 9, "resolver": "127.0.0.1", "confirm_probes_per_minute": 1}, False),
        ({"confirm_probes_per_minute": 0}, True),
        ({"collectors": ["http://127.0.0.1:1"]}, True),
        ({"peers": {"az2": "other"}}, True),
        ({"read_token_file": "token"}, True),
    ],
)
def test_only_the_settings_that_are_read_at_the_start_need_a_restart(change, restarts):
    assert needs_restart(CanarySection(), CanarySection(**change)) is restarts
