"""Nothing that a customer gets shows another customer, an internal reason, a deployment, the contract's name or our objective.

The customer oakwood has the whole service. All pages are generated, and served by a private console.
"""

import asyncio
import json
import time

import aiohttp
import pytest

from cfa.reports.generating.files import write_report
from cfa.reports.model.public_fields import from_document
from cfa.state.database import Commit, EngineDatabase
from dashboards.status.site import ASSETS
from fivenines_core.wire.deployment import Deployment
from tests.cfa.customers.closed_month import DAY, SLAS, TENANTS, ClosedMonth, settings_for
from tests.cfa.customers.stored_month import Fault, write_state
from tests.cfa.mail_server import Mailbox, mail_server
from tests.cfa.reports.report_files import text_of
from tests.cfa.shell_world import eventually

pytestmark = pytest.mark.slow

LINES = {"acme": ["api/acme", "shop"], "birch": ["api/birch"], "oakwood": ["api"]}
OBJECTIVE = 99.4321
INTERNAL = ("marker", "zebra", "cedar", "99.4321", "0.994321", "HTTP 500", "/health")
RECENT = Fault(int(time.time()) // 300 * 300 - 7200, {"acme": 1800, "birch": 300})
"""A page's figures cover only 30 days."""


@pytest.fixture
async def site(tmp_path):
    mailbox = Mailbox()
    async with mail_server(mailbox, tmp_path) as (host, port), aiohttp.ClientSession() as client:
        settings = settings_for(tmp_path, f"{host}:{port}")
        for service in settings["services"].values():
            service["objective"] = OBJECTIVE
        site = ClosedMonth(tmp_path, settings, mailbox, client)
        site.configure(
            slas={"marker-contract": SLAS["standard"]},
            customers={
                name: {"title": name.title(), "sla": "marker-contract", "services": lines, "to": f"it@{name}.example"}
                for name, lines in LINES.items()
            },
            supplier={"name": "Northwind", "logo_file": str(ASSETS["icon.svg"])},
            status_url="https://status.example",
            console={"private": True},
        )
        counted = range(site.month.start, int(site.now()), DAY // 2)
        write_state(site.config, TENANTS, [site.shared, site.of_everybody, RECENT], counted)
        deployments = tuple(
            Deployment(
                service="api", version="marker-version", at=fault.incident().first_failure_at - 60, source="checks"
            )
            for fault in (site.shared, site.of_everybody, RECENT)
        )
        with EngineDatabase(site.config.cfa.data_dir / "cfa.sqlite") as database:
            database.apply(Commit(deployments=deployments), site.now())
        try:
            await site.start()
            yield site
        finally:
            await site.stop()


def reason_of(name):
    return f"The <firewall> of {name}"


def leaks(name, seen):
    secrets = [*INTERNAL, *(LINES.keys() - {name})]
    if name == "oakwood":
        secrets += ["firewall"]
    return [(where, each) for where, text in seen.items() for each in secrets if each.lower() in text.lower()]


def text_of_mail(mail, folder):
    pieces = list(mail.values())
    for part in mail.walk():
        if part.get_content_maintype() == "text":
            pieces.append(part.get_content())
        elif part.get_content_maintype() == "application":
            file = folder / part.get_filename()
            file.write_bytes(part.get_content())
            pieces += [file.name, text_of(file)]
    return "\n".join(pieces)


async def test_a_generated_page_has_its_target_and_only_its_own_exclusions(site):
    async def has_figures():
        return (await site.console("GET", f"{paths['acme']}/summary.json")).json()["services"][0]["uptime"]

    for name in ("acme", "birch"):
        await site.exclude(RECENT, f"api/{name}", public_reason=reason_of(name))
    paths = {page["customer"]: page["path"] for page in (await site.call("GET", "/v1/status-pages"))["pages"]}
    await eventually(has_figures, 60)
    for name, lines in LINES.items():
        files = ("", "summary.json", "feed.atom", "logo", "subscribe", f"badges/{lines[0]}/availability.svg")
        replies = {file: await site.console("GET", f"{paths[name]}/{file}") for file in files}
        assert {reply.status for reply in replies.values()} == {200}
        assert leaks(name, {file: reply.text for file, reply in replies.items()}) == []
        assert "target 99.9\xa0%" in replies[""].text
        assert (f"The &lt;firewall&gt; of {name}" in replies[""].text) == (name != "oakwood")
        assert len(replies["summary.json"].json()["incidents"]) == 2, "the other two remain"
    assert (await site.console("GET", "/status/for/acme")).status == 404
    async with aiohttp.ClientSession(site.console_url, raise_for_status=True) as visitor:
        await visitor.post(f"{paths['acme']}/subscribe", data={"address": "ann@acme.example"})
    (confirmation,) = await eventually(lambda: site.mails_to("ann@acme.example"), 60)
    assert f"{paths['acme']}/confirm" in confirmation.get_body("plain").get_content()


async def test_the_operators_figures_follow_an_exclusion_and_its_undoing(site, monkeypatch):
    async def excluded_seconds():
        (service,) = (await site.call("GET", "/v1/services?service=api"))["services"]
        listed = (await site.call("GET", "/v1/services/api/parts?q=acme"))["parts"]
        return [round(each["excluded_downtime_seconds"], -1) for each in (service, *listed)]

    async def until(*seconds):
        async with asyncio.timeout(60):
            while await excluded_seconds() != list(seconds):
                await asyncio.sleep(0.1)

    async def graph():
        return (await site.call("GET", "/v1/history?service=api/acme&range=1d"))["services"]["api/acme"]

    monkeypatch.setattr("cfa.services.live_parts.MIN_REST_SECONDS", 300.0)  # as with 10,000 tenants
    await until(0, 0)
    assert sum(filter(None, (await graph())["downtime_seconds"])) >= 1800
    await site.exclude(RECENT, "api/acme")
    assert sum(filter(None, (await graph())["downtime_seconds"])) < 5
    await until(360, 1800)
    await site.include(RECENT, "api/acme")
    await until(0, 0)


@pytest.mark.peer("pdftotext")
async def test_no_draft_report_or_correction_shows_anybody_else(site, tmp_path):
    seen = {name: {} for name in LINES}

    async def look(stage, *formats):
        for name in LINES:
            for kind in formats:
                path = f"/v1/customers/report?customer={name}&period={site.month.name}&format={kind}"
                reply = await site.engine("GET", path)
                assert reply.status == 200, reply.text
                seen[name][f"{stage}.{kind}"] = reply.text

    async def send(count):
        await site.send()
        await eventually(lambda: all(len(site.mails_to(f"it@{name}.example")) == count for name in LINES), 120)

    for name in ("acme", "birch"):
        await site.exclude(site.shared, f"api/{name}", public_reason=reason_of(name))
    await look("draft", "html", "json", "csv")
    await send(1)
    await site.exclude(site.of_everybody, public_reason="A wrong check")
    await send(2)
    await look("correction", "json", "csv")

    for name, own in seen.items():
        for number, mail in enumerate(site.mails_to(f"it@{name}.example")):
            own[f"mail {number}"] = text_of_mail(mail, tmp_path)
        report = from_document(json.loads(own["correction.json"]))
        own |= {file.name: text_of(file) for file in write_report(report, ("csv", "xlsx"), tmp_path / name)}
        assert ".pdf" in own["mail 0"]
        assert "-correction-v2.xlsx" in own["mail 1"]
        for where in ("mail 1", "correction.csv", f"fivenines-{site.month.name}-workbook.xlsx"):
            assert "Excluded: A wrong check" in own[where]
        assert "A wrong check" in own["mail 1"]
        assert (reason_of(name) in own["draft.json"]) == (name != "oakwood")
        assert leaks(name, own) == []
