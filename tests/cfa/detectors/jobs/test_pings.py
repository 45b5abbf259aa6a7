"""Pings over HTTP, from the real console to the real alarm engine and its database. The engine's clock is virtual."""

import asyncio
import contextlib
import io
import json
import logging
import re
import shutil
import sqlite3
from pathlib import Path

import aiohttp
import pytest
from aiohttp import web
from rich.console import Console

from cfa import process
from cfa.config.destinations import Pair
from cfa.reports.generating.build import ReportTerms
from cfa.reports.model.incidents import ReportedIncident
from cfa.reports.rendering.layout import one_line_summary
from cfa.state.database import EngineDatabase
from dashboards.console import app as console_app
from dashboards.console import pings as console_pings
from dashboards.console.engine_client import AlarmEngineClient, Unavailable
from fivenines.commands.display.overview import render_overview, render_service_detail
from fivenines.config import parse
from fivenines_core.io.listener import listening
from fivenines_core.wire.api_reading import read
from fivenines_core.wire.api_services import ServiceDetail, Services
from tests.cfa.detectors.jobs.story import DAY, FIRST, HOUR, SECOND, TOKEN
from tests.cfa.reports.as_read import render, render_mail_body
from tests.cfa.reports.from_rows import build_report
from tests.cfa.shell_world import FakeCollector, eventually, serving
from tests.cfa.standby.leases import leasing
from tests.cfa.world import START
from tests.dashboards.peers import program
from tests.ports import free_port


class IdleFeed:
    """A collector without results."""

    async def read(self, after, *, limit, wait_seconds):
        """Wait in vain."""
        await asyncio.sleep(wait_seconds)
        return []


class Site:
    """A console with a login, and an alarm engine with tokens that can be started and stopped."""

    def __init__(self, folder, session):
        self.folder, self.session, self.now = folder, session, START
        for name, secret in (("token", TOKEN), ("login", "console-password")):
            (folder / name).write_text(f"{secret}\n")
        login, port = str(folder / "login"), free_port()
        settings = {
            "services": {"backup": {"heartbeat": {"every": "24h", "token_file": str(folder / "token")}}},
            "cfa": {"port": port, "read_token_file": login, "operator_token_file": login},
            "console": {
                "port": free_port(),
                "cfa": f"http://127.0.0.1:{port}",
                "read_token_file": login,
                "cfa_token_file": login,
            },
        }
        self.config = parse(json.dumps(settings), "site.yaml")

    @contextlib.asynccontextmanager
    async def engine(self, data="data"):
        """Run the alarm engine with this data folder."""

        async def feed(*_):
            return IdleFeed()

        cfa = self.config.cfa.model_copy(update={"data_dir": self.folder / data})
        with EngineDatabase(cfa.data_dir / "cfa.sqlite") as self.database:
            ports = process.Ports(collectors=feed, clock=lambda: self.now)
            async with process.build(cfa, self.database, ports) as built, listening(built.app, cfa.host, cfa.port):
                self.loop = built.engine
                async with running(built.engine.run()):
                    await eventually(lambda: built.engine.is_receiving)
                    yield built.engine

    def copy_as_killed(self, name):
        """Copy the engine's files as kill -9 would leave them."""
        shutil.copytree(self.folder / "data", self.folder / name, ignore=shutil.ignore_patterns("*-shm"))

    async def ping(self, suffix="", method="GET", token=TOKEN, **options):
        """Return the status and text of the response to a ping."""
        url = f"http://127.0.0.1:{self.config.console.port}/ping/{token}{suffix}"
        async with self.session.request(method, url, **options) as response:
            return response.status, await response.text()

    async def get(self, path, part="console"):
        """Read a page with the login."""
        url = f"http://127.0.0.1:{getattr(self.config, part).port}{path}"
        async with self.session.get(url, headers={"Authorization": "Bearer console-password"}) as response:
            assert response.status == 200, path
            return await response.text()

    async def pages(self):
        """Return the kinds of the planned notifications."""
        return [page["event"] for page in reversed(await self.database.run(self.database.pages, 0.0))]

    def job(self):
        """Return the job's status."""
        return self.loop.evaluator.jobs.jobs["backup"].status(self.now)


@contextlib.asynccontextmanager
async def running(coroutine):
    task = asyncio.create_task(coroutine)
    try:
        yield
    finally:
        task.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await task


@pytest.fixture
async def site(tmp_path):
    async with aiohttp.ClientSession() as session:
        site, ready = Site(tmp_path, session), asyncio.Event()
        async with running(console_app.run(site.config.console, ready)):
            await ready.wait()
            yield site


@pytest.mark.slow
async def test_every_url_and_method_works_without_a_login(site):
    steps = [("", "healthy"), ("/start", "running"), ("/log", "running"), ("/0", "healthy"), ("/fail", "failing")]
    steps += [("/", "healthy"), ("/255", "failing")]
    async with site.engine():
        for method in ("GET", "HEAD", "POST", "PUT"):
            for suffix, state in steps:
                assert await site.ping(suffix, method) == (200, "" if method == "HEAD" else "OK")
                assert site.job().state == state
        assert await site.pages() == ["trigger", "resolve", "update"]


async def test_bad_requests_change_nothing_and_never_repeat_the_token(site, caplog):
    caplog.set_level(logging.DEBUG)
    async with site.engine():
        assert await site.ping(token=TOKEN[:-1]) == (404, "not found")
        assert await site.ping(token=TOKEN.upper()) == (404, "not found")
        for suffix in ("/stop", "/fail/", "/-", "/1.5", "/%0A", "/%D9%A3", "/" + "9" * 5000):
            assert await site.ping(suffix) == (404, "not found")
        assert await site.ping("?rid=7") == (400, "invalid uuid format")
        assert await site.ping(method="DELETE") == (405, "method not allowed")
        assert site.job().state == "new"
    assert TOKEN[:-1] not in caplog.text


@pytest.mark.slow
async def test_a_failure_quotes_the_end_of_its_output_everywhere_as_text_and_without_the_token(site):
    output = b"\x00\xff" * 400_000 + f"\n+ curl /ping/{TOKEN}\n\x1b[31m<b>disk full</b>\n".encode()
    async with site.engine() as engine:
        assert await site.ping("/2", "POST", data=output) == (200, "OK")
        (incident,) = engine.evaluator.incidents()
        assert incident.examples[0].body.endswith("+ curl /ping/*** <b>disk full</b>")
        paths = ("/", "/services/backup", f"/incidents/{incident.id}", "/status", "/api/incidents", "/metrics")
        texts = {path: await site.get(path) for path in paths}
    assert not any(TOKEN in text for text in texts.values())
    assert "&lt;b&gt;disk full" in texts[f"/incidents/{incident.id}"]
    assert "exit status 2" in texts["/"]
    assert "Disrupted" in texts["/status"]
    assert "disk full" not in texts["/status"]

    inventory = site.config.cfa.inventory
    terms = ReportTerms.of(site.config.cfa)
    report = build_report(terms, "2025-W48", [], incidents=[ReportedIncident.of(incident, inventory)], now=START + DAY)
    assert one_line_summary(report) == "the job backup had 1 incident"
    assert "exit status 2" in render(report)
    assert all("1 incident" in text and "observed" not in text for text in render_mail_body(report, ""))


@pytest.mark.slow
async def test_an_endless_body_is_cut_off_and_the_ping_counts(site, monkeypatch):
    monkeypatch.setattr(console_pings, "BODY_SECONDS", 0.05)

    async def endless():
        while True:
            yield b"x" * 10_000
            await asyncio.sleep(0)

    async with site.engine():
        with contextlib.suppress(aiohttp.ClientError):
            await site.ping("/fail", "POST", data=endless())
        await eventually(lambda: site.job().state == "failing")


@pytest.mark.slow
async def test_a_job_is_shown_with_its_pings_instead_of_an_availability(site):
    async with site.engine():
        assert "Waiting for the first ping" in await site.get("/")
        await site.ping()
        await asyncio.sleep(0.6)  # the caches of the engine and the console
        overview = json.loads(await site.get("/v1/services", "cfa"))
        detail, metrics = json.loads(await site.get("/v1/services/backup", "cfa")), await site.get("/metrics", "cfa")
        home, page = await site.get("/"), await site.get("/services/backup")
        await site.get("/api/health")
    assert (detail["state"], detail["availability"], detail["job"]["next_due_at"]) == ("ok", None, START + DAY)
    assert 'cfa_job_last_success_timestamp_seconds{service="backup"} 1.764e+09' in metrics
    assert "All healthy" in home
    assert "Next ping due" in page
    assert "udget" not in home + page
    terminal = Console(width=80, record=True)
    terminal.print(render_overview(read(overview, Services)), render_service_detail(read(detail, ServiceDetail)))
    text = terminal.export_text()
    assert "All healthy" in text
    assert "last ping 0 s ago, next due in" in text
    assert "Page if missing: 25 Nov 17:00:00 UTC" in text


@pytest.mark.slow
async def test_a_confirmed_ping_survives_kill_9_and_nobody_is_paged_twice(site):
    async with site.engine():
        await site.ping()
        site.copy_as_killed("after success")
        await site.ping("/fail")
        site.copy_as_killed("after failure")
    site.now += HOUR / 2  # before a reminder is due
    async with site.engine("after success"):
        assert (site.job().state, site.job().last_ping_at) == ("healthy", START)
    async with site.engine("after failure"):
        assert site.job().state == "failing"
        await site.ping()
        assert await site.pages() == ["trigger", "resolve"]


async def test_a_reminder_that_fell_due_during_a_restart_is_sent_once(site):
    async with site.engine():
        await site.ping("/fail")
        await eventually(site.pages, 30)
        site.copy_as_killed("after failure")
    site.now += 1.5 * HOUR
    async with site.engine("after failure") as engine:
        for _ in range(2):
            await engine.committer.commit_due([])  # as the outbox does, which does not run here
            assert await site.pages() == ["trigger", "update"]
        await site.ping()
        assert await site.pages() == ["trigger", "update", "resolve"]


async def test_neither_a_stop_nor_a_sleeping_machine_counts_as_a_missed_run(site):
    async with site.engine():
        await site.ping()
    site.now += 3 * DAY
    async with site.engine():
        assert site.job().next_due_at == site.now + DAY
        site.now += 3 * DAY
        await site.ping("/log")
        assert (await site.pages(), site.job().state) == ([], "waiting")


async def test_a_ping_that_cannot_be_stored_is_not_confirmed(site, monkeypatch):
    def full_disk(*_):
        raise sqlite3.OperationalError("database or disk is full")

    monkeypatch.setattr("cfa.api.pings.STORE_SECONDS", 0.05)
    monkeypatch.setattr(console_pings, "HOLD_SECONDS", 0.2)
    async with site.engine():
        monkeypatch.setattr(site.database, "apply", full_disk)
        assert (await site.ping())[0] == 503
    assert (await site.ping())[0] == 503


async def test_pings_wait_for_an_engine_that_restarts_and_keep_their_order(site, monkeypatch):
    refused, send = [], AlarmEngineClient.send_ping

    async def note_refusals(client, request):
        try:
            return await send(client, request)
        except Unavailable:
            refused.append(request.ping.kind)
            raise

    monkeypatch.setattr(AlarmEngineClient, "send_ping", note_refusals)
    start = asyncio.create_task(site.ping("/start"))
    await eventually(lambda: refused)
    async with site.engine():
        assert (await site.ping(), await start) == ((200, "OK"),) * 2
        assert site.job().state == "healthy"


async def test_a_ping_waits_while_no_engine_of_a_pair_is_active(site):
    statuses = [200, 503]

    async def respond(_):
        return web.json_response({"detail": "no alarm engine is active"}, status=statuses.pop())

    standby = web.Application()
    standby.router.add_post("/v1/ping", respond)
    async with listening(standby, "127.0.0.1", site.config.cfa.port):
        assert (await site.ping(), statuses) == ((200, "OK"), [])


async def test_a_job_that_is_limited_to_post_ignores_a_link_preview(site):
    jobs = site.config.cfa.jobs
    jobs["backup"] = jobs["backup"].model_copy(update={"methods": "POST"})
    async with site.engine():
        assert await site.ping("/fail", "POST") == (200, "OK")
        for method in ("GET", "HEAD"):
            url = f"http://127.0.0.1:{site.config.console.port}/ping/{TOKEN}"
            async with site.session.request(method, url) as response:
                assert (response.status, response.headers["Allow"]) == (405, "POST")
        assert (site.job().state, await site.pages()) == ("failing", ["trigger"])


async def test_any_exit_status_is_a_failure_that_keeps_its_number(site):
    async with site.engine() as engine:
        for status in (-1, 256, 3010, 3221225477, -(2**63), 2**64):
            site.now += 1
            assert await site.ping(f"/{status}") == (200, "OK")
            (incident,) = engine.evaluator.incidents()
            assert (incident.job.exit_status, incident.job.since) == (status if status < 2**63 else None, site.now)


@pytest.mark.slow
async def test_the_last_line_of_a_long_log_is_quoted(site):
    async with site.engine() as engine:
        await site.ping("/1", "POST", data=io.BytesIO(b"copied a row\n" * 1_200_000 + b"disk full\n"))
        assert engine.evaluator.incidents()[0].examples[0].body.endswith("a row disk full")


async def test_overlapping_runs_survive_kill_9(site):
    async with site.engine():
        for run_id in (FIRST, SECOND):
            await site.ping(f"/start?rid={run_id}")
            await site.ping(f"/log?rid={run_id}", "POST", data=f"log {run_id[0]}")
        site.copy_as_killed("killed")
    site.now += 60
    async with site.engine("killed") as engine:
        await site.ping(f"/1?rid={FIRST}")
        assert engine.evaluator.incidents()[0].examples[0].body == "log 1"
        assert (site.job().last_run_seconds, site.job().started_at) == (60, START)


@pytest.mark.slow
async def test_many_pings_in_the_same_second_are_all_stored(site):
    async with site.engine() as engine:
        assert set(await asyncio.gather(*(site.ping() for _ in range(150)))) == {(200, "OK")}
        assert engine.evaluator.jobs.jobs["backup"].state.pings == 150


@pytest.mark.slow
async def test_a_standby_relays_pings_and_takes_over_their_state(site):
    ports, ping = {"a": site.config.cfa.port, "b": free_port()}, {"token": TOKEN, "ping": {"kind": "fail"}}

    site.config.cfa.jobs["backup"] = site.config.cfa.jobs["backup"].model_copy(update={"methods": "POST"})

    def member(name, peer, collector):
        pair = Pair(
            name=name, peer=f"http://127.0.0.1:{ports[peer]}", token_file=site.folder / "login", lease_seconds=2
        )
        own = {"pair": pair, "port": ports[name], "collector": collector, "data_dir": site.folder / name}
        return running(process.run(site.config.cfa.model_copy(update=own)))

    async def until(path, text):
        while True:
            with contextlib.suppress(aiohttp.ClientError, AssertionError):
                if text in await site.get(path, "cfa"):
                    return
            await asyncio.sleep(0.05)

    async with serving(leasing(FakeCollector())) as collector, contextlib.AsyncExitStack() as standby:
        async with member("b", "a", collector):
            while True:  # it leads once it has waited for its peer in vain
                with contextlib.suppress(aiohttp.ClientError):
                    async with site.session.post(f"http://127.0.0.1:{ports['b']}/v1/ping", json=ping) as response:
                        if response.status == 200:
                            break
                        assert response.status == 503
                await asyncio.sleep(0.2)
            await standby.enter_async_context(member("a", "b", collector))
            await until("/v1/status", '"holder": "b"')
            assert await site.ping("/7", "POST") == (200, "OK")
            assert (await site.ping())[0] == 405
            assert await site.ping(token="x" * 32) == (404, "not found")
            await until("/v1/incidents", "job reported a failure")
        await until("/v1/services", '"failing"')
        assert await site.ping(method="POST") == (200, "OK")
        pages = json.loads(await site.get("/v1/pages", "cfa"))["pages"]
    assert [page["event"] for page in pages] == ["resolve", "trigger"]


@pytest.mark.peer("curl")
async def test_the_guides_example_reports_a_failed_backup(site):
    guide = (Path(__file__).parents[4] / "docs/guide/heartbeats.md").read_text()
    settings, script = re.findall(r"```\w+\n(.*?)```", guide, re.DOTALL)
    program("curl")
    site.config.cfa.jobs["backup"] = (
        parse(settings, "guide.yaml").cfa.jobs["backup"].model_copy(update={"token_file": site.folder / "backup_token"})
    )
    (site.folder / "backup_token").write_text(f"{TOKEN}\n")
    (site.folder / "backup").write_text("#!/bin/sh\necho no space left >&2\nexit 2\n")
    (site.folder / "backup").chmod(0o700)
    async with site.engine() as engine:
        script = script.replace(":8080", f":{site.config.console.port}")
        shell = await asyncio.create_subprocess_exec("sh", "-c", script, cwd=site.folder)
        assert await shell.wait() == 0
        (incident,) = engine.evaluator.incidents()
    assert (incident.job.exit_status, incident.examples[0].body) == (2, "no space left")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("failure", "success"),
    [
        ("?status=down&msg=disk%20full&ping=", "?status=up&msg=OK&ping="),
        ("?status=error&msg=disk+full", "?status=OK"),
        ("?success=false&error=disk%20full", "?success=true&error="),
        ("?success=0&error=disk%20full", "?success=1"),
        ("?state=fail&message=disk%20full", "?state=complete"),
    ],
)
async def test_a_job_keeps_the_query_that_it_sent_to_another_monitor(site, failure, success):
    async with site.engine() as engine:
        assert await site.ping(failure) == (200, "OK")
        assert site.job().state == "failing"
        (incident,) = engine.evaluator.incidents()
        assert incident.examples[0].body == "disk full"
        await site.ping(success)
        assert site.job().state == "healthy"
        await site.ping("?state=run")
        assert site.job().state == "running"
