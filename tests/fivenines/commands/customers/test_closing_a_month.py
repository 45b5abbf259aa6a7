"""The commands list, export, save and send the customers' reports."""

import asyncio
import csv
import json
import re

import pytest

from tests.architecture.source_tree import ROOT
from tests.cfa.customers.closed_month import CUSTOMERS, closed_month
from tests.cfa.mail_server import Mailbox
from tests.cfa.reports.spreadsheets import cells_of
from tests.fivenines.commands.at_closed_month import run

pytestmark = pytest.mark.slow


async def test_the_guides_customers_get_a_report_once_and_then_a_correction(tmp_path):
    guide = (ROOT / "docs/guide/customers.md").read_text()
    (tmp_path / "customers.csv").write_text(re.search(r"```csv\n(.*?)```", guide, re.DOTALL)[1])
    async with closed_month(tmp_path, customers=str(tmp_path / "customers.csv")) as site:
        month = f"--month {site.month.name}"
        assert "1 is owed a credit" in (await run(site, f"customers {month}")).stdout
        await run(site, f"customers send {month}", answer="n\n", status=2)
        assert "--yes" in (await run(site, f"customers send {month}", status=2)).stderr
        assert "Did you mean acme?" in (await run(site, f"customers send acmee {month}", status=2)).stderr
        assert (await site.rows())["acme"]["state"] == "draft"

        assert "Sent 3 of 3." in (await run(site, f"customers send {month}", answer="y\n")).stdout
        assert "nothing to send" in (await run(site, f"customers send acme {month}")).stdout
        excluded = await run(site, f"incidents exclude {site.shared.id} --for api/acme --reason theirs --yes")
        assert f"fivenines customers send {month}" in excluded.stdout
        assert "Marked as a correction: acme." in (await run(site, f"customers send {month} --yes")).stdout
        assert len(site.mails_to("it@acme.example")) == 2
        assert len(site.mails_to("it@birch.example")) == 1

        await run(site, f"customers report acme {month} --version 1 --out {tmp_path}/first.html")
        await run(site, f"customers report acme {month} --out {tmp_path}/latest.html")
        assert "Excluded" not in (tmp_path / "first.html").read_text()
        assert "Excluded" in (tmp_path / "latest.html").read_text()
        assert "nobody" in (await run(site, f"customers report nobody {month}", status=2)).stderr


async def test_the_list_fits_a_terminal_and_its_exports_hold_no_formula(tmp_path):
    long_name = "birch-and-sons-international-holdings"
    customers = {"acme": CUSTOMERS["acme"] | {"title": "=1+1"}, long_name: CUSTOMERS["birch"]}
    async with closed_month(tmp_path, customers=customers) as site:
        command = f"customers --month {site.month.name}"
        listed = (await run(site, command)).stdout
        assert long_name in listed
        assert max(map(len, listed.splitlines())) <= 80
        page = json.loads((await run(site, f"{command} --json")).stdout)["customers"][0]["page_path"]
        assert page in (await run(site, f"{command} --links")).stdout
        await run(site, f"subscribers --page {page.removeprefix('/status/for/')}")
        assert page in (await run(site, "notice add delayed --service api/acme")).stdout
        await run(site, f"{command} --out {tmp_path}/list.csv")
        await run(site, f"{command} --out {tmp_path}/list.xlsx")
        await run(site, f"{command} --out {tmp_path}/list.doc", status=2)

    rows = list(csv.DictReader((tmp_path / "list.csv").read_text(encoding="utf-8-sig").splitlines()))
    assert {row["service"]: float(row["credit_percent"]) for row in rows} == {"api/acme": 10, "shop": 0, "api/birch": 0}
    assert rows[0]["title"] == "'=1+1"
    assert cells_of((tmp_path / "list.xlsx").read_bytes())["customers"]["B2"] == "=1+1"


async def test_sending_names_what_was_refused_and_what_still_waits(tmp_path):
    mailbox = Mailbox(refuses_for={"cfo@cedar.example": "550 5.1.1 no such user"})
    async with closed_month(tmp_path, mailbox) as site:
        options = f"--month {site.month.name} --yes"
        assert "Refused: cfo@cedar.example" in (await run(site, f"customers send cedar {options}", status=1)).stdout
        mailbox.refuses = "451 4.7.0 try again later"
        said = (await run(site, f"customers send acme dune {options} --wait 0", status=1)).stdout
        assert "Left out: dune" in said
        assert "Still waiting for the mail server: acme." in said
        progress = "Reports: 1 waiting for the mail server, 1 refused."
        assert progress in (await run(site, f"customers --month {site.month.name}")).stdout
        assert progress in (await site.console("GET", f"/customers?period={site.month.name}")).text


async def test_a_cancelled_report_stays_so_until_it_is_sent_to_those_who_lack_it(tmp_path):
    customers = {"acme": CUSTOMERS["acme"] | {"sla": "days", "to": ["it@acme.example", "cfo@acme.example"]}}
    slas = {"days": {"target": "99.9 %", "down_at": "5 %", "credits": {"99.9 %": "3 days"}}}
    mailbox = Mailbox(refuses_for={"it@acme.example": "452 4.2.2 full"})
    async with closed_month(tmp_path, mailbox, customers=customers, slas=slas) as site:
        month = f"--month {site.month.name}"
        plan = (await run(site, f"customers send {month} --yes --wait 0", status=1)).stdout
        assert "3 days" in plan
        assert "Longest silence: api had no counted requests for" in plan
        async with asyncio.timeout(90):
            while not (await site.rows())["acme"]["sent"][0]["delivered"]:
                await asyncio.sleep(0.05)
        assert "acmee" in (await run(site, f"customers cancel acmee {month}", status=2)).stderr
        assert (await site.engine("POST", "/v1/customers/cancel", None, {"by": "eve", "period": "2026"})).status == 401
        await run(site, f"customers cancel --month {site.this_month.name}", status=1)
        said = (await run(site, f"customers cancel {month} --by eve")).stdout
        assert "Cancelled:\n  acme: it@acme.example\nAlready delivered:\n  acme: cfo@acme.example" in said

        mailbox.refuses_for.clear()
        await site.restart()
        assert "1 cancelled" in (await run(site, f"customers {month}")).stdout
        assert "would go to it@acme.example." in (await run(site, f"customers send {month} --yes")).stdout
        assert len(site.mails_to("it@acme.example")) == len(site.mails_to("cfo@acme.example")) == 1
