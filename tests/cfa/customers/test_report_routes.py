"""A customer's report is shown as a draft until it is sent, and then as it was sent."""

import shutil

import msgspec
import pytest

from cfa.customers.releasing import needs_review
from cfa.customers.sent import ReportKey
from cfa.reports.publishing.edition import read_edition
from fivenines_core.model.customer_wording import verdict
from fivenines_core.wire.api_customers import CustomerRow
from tests.cfa.customers.closed_month import CUSTOMERS, closed_month

pytestmark = pytest.mark.slow


async def get(site, query):
    return await site.engine("GET", f"/v1/customers/report?period={site.month.name}&{query}")


def folder_of(site, version):
    return site.config.cfa.reports_dir / "customers" / site.month.name / ReportKey("acme", site.month.name, version).id


async def test_a_sent_report_stays_as_it_was_and_a_correction_is_marked(tmp_path):
    async with closed_month(tmp_path) as site:
        assert "a credit of 10 % is due" in (await get(site, "customer=acme")).text
        await site.send("acme")
        sent = await get(site, "customer=acme")
        assert f"SLA-report-Acme-Inc-{site.month.name}.html" in sent.headers["Content-Disposition"]
        written_at = (folder_of(site, 1) / "edition.json").stat().st_mtime_ns

        await site.exclude(site.shared, "api/acme")
        assert "of downtime and a credit of 10 %." in (await get(site, "customer=acme")).text
        await site.send("acme")
        assert (await get(site, "customer=acme&format=json")).json()["contract"]["version"] == 2
        assert read_edition(folder_of(site, 2)).title == "Correction: SLA report for Acme Inc.,"

        await site.restart(customers={"birch": CUSTOMERS["birch"]})
        assert "Correction:" in (await get(site, "customer=acme")).text
        assert (await get(site, "customer=acme&version=1")).text == sent.text
        assert (folder_of(site, 1) / "edition.json").stat().st_mtime_ns == written_at

        # After a restore, the folder may hold another document.
        shutil.copytree(folder_of(site, 2), folder_of(site, 1), dirs_exist_ok=True)
        assert (await get(site, "customer=acme&version=1")).text == sent.text


async def test_a_wrong_request_is_told_what_is_wrong(tmp_path):
    errors = {
        "": "bad_value",
        "customer=acme&format=docx": "bad_value",
        "customer=acme&version=last": "bad_value",
        "customer=acme&version=1": "unknown_version",
        "customer=zebra": "unknown_customer",
    }
    async with closed_month(tmp_path) as site:
        assert {query: (await get(site, query)).json()["error"] for query in errors} == errors


async def test_a_misspelt_tenant_is_marked_although_the_checks_give_it_a_figure(tmp_path):
    async with closed_month(tmp_path, customers={"acme": CUSTOMERS["acme"] | {"services": ["api/Acme"]}}) as site:
        row = msgspec.convert((await site.rows())["acme"], CustomerRow)
    assert row.lines[0].uptime is not None
    assert verdict(row, row.lines[0]) == "no requests counted; check the name"
    assert needs_review(row)
