"""Everything that one customer gets has that customer's downtime, and no trace of anybody else.

Another tenant fails first, and gets an update. Acme joins the same incident afterwards. Every name, text and response
that is not for Acme holds the marker.
"""

import asyncio
import json
import re
import subprocess
import time
import zipfile
from collections import Counter

import aiohttp
import pandas as pd
import pytest
from aiohttp import web

from cfa.config.report import FORMATS
from tests.cfa.mail_server import Mailbox, mail_server
from tests.cfa.shell_world import eventually, serving
from tests.ports import free_port

pytestmark = [pytest.mark.end_to_end, pytest.mark.proof(part="deployments")]

MARKER = "zqxmarker"
OTHER = f"{MARKER}-birch"
TENANTS = ("acme", OTHER, f"{MARKER}-cedar", f"{MARKER}-elm")
HEALTH = "health"


class _Api:
    """Counts twenty requests a second for each tenant. Those in ``failing`` fail."""

    def __init__(self):
        self.failing = set()
        self.seconds = Counter({(tenant, code): 0 for tenant in TENANTS for code in (200, 500)})
        self.counted_at = time.monotonic()
        self.app = web.Application()
        self.app.add_routes([web.get("/metrics", self.metrics), web.get(f"/{MARKER}", self.health)])

    async def metrics(self, _):
        now = time.monotonic()
        for tenant in TENANTS:
            self.seconds[tenant, 500 if tenant in self.failing else 200] += now - self.counted_at
        self.counted_at = now
        lines = [
            f'hits_total{{tenant="{name}",code="{code}"}} {int(20 * n)}\n' for (name, code), n in self.seconds.items()
        ]
        return web.Response(text="".join(lines))

    async def health(self, _):
        return web.Response(text=MARKER, status=500 if HEALTH in self.failing else 200)


def config_for(url, smtp):
    port = free_port()
    counters = {"scrape": f"{url}/metrics", "total": "hits_total", "bad": 'code="500"', "part": "tenant"}
    return {
        "services": {"api": {"url": f"{url}/{MARKER}", "every": "1s", "counters": counters}},
        "status_pages": {"acme-7f3k": {"services": ["api/acme"]}, MARKER: {"services": [f"api/{OTHER}"]}},
        "status_url": f"http://127.0.0.1:{port}",
        "notify": [{"mail": {"to": f"{MARKER}@example.org", "server": f"{smtp[0]}:{smtp[1]}", "security": "plain"}}],
        "collector": {"port": free_port()},
        "cfa": {"port": free_port()},
        "console": {"port": port, "private": True},
        "canary": {"admin_ports": {"local": free_port()}},
    }


def text_in(path):
    if path.suffix == ".pdf":
        return subprocess.check_output(["pdftotext", path, "-"], text=True)
    if path.suffix == ".parquet":
        return pd.read_parquet(path).to_csv()
    if path.suffix == ".xlsx":
        with zipfile.ZipFile(path) as workbook:
            return "".join(workbook.read(name).decode() for name in workbook.namelist())
    return path.read_text("utf-8")


class _Trial:
    def __init__(self, stack, session, mailbox):
        self.stack, self.session, self.mailbox = stack, session, mailbox
        self.seen = {}
        """Everything that Acme has been shown."""

    async def run(self, *arguments):
        done = await asyncio.to_thread(self.stack.command, *arguments)
        assert done.stdout, done.stderr
        return done.stdout

    async def until(self, page, state):
        async with asyncio.timeout(180):
            while (summary := await (await self.session.get(f"/status/for/{page}/summary.json")).json())[
                "state"
            ] != state:
                await asyncio.sleep(1)
        return summary

    async def look(self):
        for path in ("", "summary.json", "feed.atom", "badges/api/acme/state.svg", "badges/api/acme/availability.svg"):
            response = await self.session.get(f"/status/for/acme-7f3k/{path}", raise_for_status=True)
            self.seen[f"{len(self.seen)} {path}"] = await response.text()

    def mail_to(self, address):
        pieces = []
        for mail, reached in zip(self.mailbox.mails, self.mailbox.reached, strict=True):
            if address in reached:
                pieces += [*mail.values(), *(part.get_content() for part in mail.walk() if not part.is_multipart())]
        return "\n".join(pieces)

    async def subscribe(self, page, address):
        await self.session.post(f"/status/for/{page}/subscribe", data={"address": address}, raise_for_status=True)
        link = await eventually(lambda: re.search(r"/status/\S+/confirm\?token=\w+", self.mail_to(address)), 60)
        await self.session.post(link[0], raise_for_status=True)

    async def fail_in_turn(self, api):
        api.failing = {OTHER}
        await self.until(MARKER, "disrupted")
        incident = re.search(r"i-\d+-\d+-\S*api\S*", await self.run("incidents"))[0]
        await self.run("incidents", "publish", incident, f"{MARKER} update", "--to", f"api/{OTHER}")
        await self.run("incidents", "note", incident, MARKER, "--by", MARKER)
        await self.run("notice", "add", f"{MARKER} notice", "--service", f"api/{OTHER}")
        await self.look()
        assert (await self.until("acme-7f3k", "operational"))["incidents"] == []

        api.failing.add("acme")
        await self.until("acme-7f3k", "disrupted")
        api.failing.add(HEALTH)
        await self.run("incidents", "publish", incident, "We are on it", "--to", "api/acme", "--by", MARKER)
        scope = ("--scope", "service=api", "--scope", f"table=api/{OTHER}")
        await self.run("maintenance", "add", *scope, "--for", "1h", "--public-message", f"{MARKER} window")
        await eventually(lambda: "We are on it" in self.mail_to("it@acme.example"), 60)
        await self.look()
        api.failing = set()
        await eventually(lambda: "Resolved" in self.mail_to("it@acme.example"), 300)
        await self.look()


@pytest.mark.peer("pdftotext")
async def test_a_customer_sees_their_own_downtime_and_nothing_of_others(up, tmp_path):
    api, mailbox = _Api(), Mailbox()
    async with serving(api.app) as url, mail_server(mailbox, tmp_path) as smtp:
        config = config_for(url, smtp)
        (tmp_path / "fivenines.yaml").write_text(json.dumps(config))
        async with aiohttp.ClientSession(config["status_url"]) as session:
            trial = _Trial(await asyncio.to_thread(up, tmp_path), session, mailbox)
            await trial.subscribe("acme-7f3k", "it@acme.example")
            await trial.subscribe(MARKER, f"it@{MARKER}.example")
            await trial.fail_in_turn(api)
            (own,) = (await trial.until("acme-7f3k", "operational"))["services"]
            (other,) = (await trial.until(MARKER, "maintenance"))["services"]
            in_console = json.loads(await trial.run("status", "api/acme", "--json"))
            options = ("--year", time.strftime("%Y", time.gmtime()), "--format", ",".join(FORMATS), "--out", "out")
            await trial.run("report", "--service", "api/acme", "--public", *options)
            missing = [await session.get(f"/status/for/{name}") for name in ("acme", "nobody")]
            assert len({(each.status, await each.text()) for each in missing}) == 1
            assert missing[0].status == 404

    assert all(f"{MARKER} {kind}" in trial.mail_to(f"it@{MARKER}.example") for kind in ("update", "notice", "window"))
    files = list((tmp_path / "out").iterdir())
    assert {path.suffix for path in files} == {f".{each}" for each in FORMATS}
    seen = trial.seen | {"mail": trial.mail_to("it@acme.example")} | {path.name: text_in(path) for path in files}
    secrets = (MARKER, url.removeprefix("http://"), f'"downtime_seconds":{other["downtime_seconds"]}')
    assert [(name, secret) for name, text in seen.items() for secret in secrets if secret in name + text] == []

    (report,) = (json.loads(path.read_text()) for path in files if path.suffix == ".json")
    (in_report,) = report["uptime"]
    assert "We are on it" in json.dumps(report)
    assert own["downtime_seconds"] == pytest.approx(api.seconds["acme", 500], abs=5)
    assert own["downtime_seconds"] == in_console["downtime_seconds"] == in_report["downtime_seconds"]
