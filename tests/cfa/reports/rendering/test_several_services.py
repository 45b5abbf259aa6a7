"""The letter and the workbook of a customer with several services, combined or apart."""

import asyncio
import io
import re
import subprocess
import zipfile
from dataclasses import replace

import pytest

from cfa.config.supplier import Supplier
from cfa.reports.generating.files import encode
from cfa.reports.model.period import Period
from cfa.reports.rendering.layout import one_line_summary
from cfa.reports.rendering.page import render_mail_body
from cfa.reports.rendering.public_opening import opening
from cfa.reports.rendering.workbook import workbook_bytes
from fivenines_core.model.contracts import Counting
from tests.cfa.contracts.product import DAY, HOUR, TITLES, Product, eventful_product, recipes
from tests.cfa.reports.sample_contracts import BY_MINUTES, sla
from tests.cfa.reports.spreadsheets import cells_of, recalculated, with_number
from tests.cfa.uptime.uptime_support import START
from tests.dashboards.peers import program

SUPPLIER = Supplier(name="Northwind Cloud", contact="sla@northwind.example", note="To claim a credit, reply to us.")
FOUR = tuple(f"{service}/acme" for service in TITLES)
RULE_OF_A_LOG = (
    "A request has failed if it got a server error (status 5xx), if it got no response or did not reach the service, or "
    "if its sender gave up waiting. One that was cancelled within a second is left out. Other requests that were "
    "rejected (status 4xx) are left out."
)
TOGETHER = sla(combined=True)


def two_outages():
    return Product().serve("api", range(0, HOUR, 10), (600, 660)).serve("app", range(0, HOUR, 10), (1800, 1860))


def bad_month(zone="UTC"):
    """Return a month with five outages, of which one hit all four services."""
    month = Period.parse("2027-02", zone)
    product = Product(period=month)

    def at(day, minutes):
        start = month.start - START + day * DAY + 10 * HOUR
        return start, start + 60 * minutes

    outages = {"api": [at(2, 12), at(15, 31)], "app": [at(8, 7)], "files": [at(24, 18)], "search": []}
    for service, own in outages.items():
        hourly = range(month.start - START, month.end - START, HOUR // 2)
        product.serve(
            service, {*hourly, *(second for span in own for second in range(*span, 10))}, *own, failing=[hourly[7]]
        )
    product.record("api", *at(20, 55), reason="Our load balancer failed.")
    for service in ("app", "files", "search"):
        product.record(service, *at(20, 55), reason="Our load balancer failed.")
    return product.plan_work("*", *at(12, 30))


async def test_the_letter_has_one_verdict_and_names_the_services_of_each_outage():
    _, report = await two_outages().statement(TOGETHER, "api/acme", "app/acme")
    assert opening(report) == (
        "API and Web app together missed the agreed uptime of 99.9 %. You are owed a credit of 10 % of this period's fee."
    )
    assert one_line_summary(report) == "2 services together missed their target of 99.9 %; a credit of 10 % is due"
    text, _ = render_mail_body(report, "")
    assert text.count("Target missed") == 1
    assert "Outage, 15 Jan 08:10 to 08:11, API, lasted 1 min" in text
    assert "- Web app: uptime 99.9305 %, downtime 1 min" in text


async def test_the_suppliers_note_follows_the_verdict_only_if_a_credit_is_owed():
    for terms, follows in ((TOGETHER, True), (sla(), False)):
        _, report = await two_outages().statement(terms, "api/acme", "app/acme", supplier=SUPPLIER)
        for body in render_mail_body(report, ""):
            assert (body.index(SUPPLIER.note) < body.index("How this was counted")) == follows


@pytest.mark.slow
@pytest.mark.peer("pdftotext")
@pytest.mark.parametrize("combined", [True, False])
def test_a_month_with_four_services_and_five_outages_fits_one_sheet(combined, tmp_path):
    month = bad_month("America/New_York")  # its paper is shorter than A4
    _, report = asyncio.run(month.statement(sla(combined=combined), *FOUR, supplier=SUPPLIER))
    report = replace(report, contract=replace(report.contract, failure_rules=(RULE_OF_A_LOG,)))
    (tmp_path / "letter.pdf").write_bytes(encode(report, "pdf", None))
    text = subprocess.check_output([program("pdftotext"), tmp_path / "letter.pdf", "-"], text=True)
    assert text.count("\f") == 1
    assert re.findall(r"(\d+) Feb 10:00", text) == ["3", "9", "16", "21", "25", "13"]  # each once; the 13th was planned


async def test_a_services_title_stays_text_in_the_heading_of_its_column():
    _, report = await two_outages().statement(TOGETHER, "api/acme", "app/acme")
    book = workbook_bytes(replace(report, titles=report.titles | {"api/acme": "=1+1{length}"}))
    assert "=1+1{length} (s)" in cells_of(book)["1 Together"].values()
    assert b"1+1" not in b"".join(
        re.findall(b"<f>.*?</f>", zipfile.ZipFile(io.BytesIO(book)).read("xl/worksheets/sheet2.xml"))
    )


def summary_of(sheets, label):
    """Return the first value with this label, which is that of the combined line."""
    cells = sheets["Summary"]
    return next(cells[address.replace("A", "B")] for address, text in cells.items() if text == label)


@pytest.mark.slow
@pytest.mark.peer("libreoffice")
async def test_libreoffice_arrives_at_the_combined_figure_and_follows_a_changed_count(tmp_path):
    product, names = eventful_product(seed=1)
    reports = {name: (await product.statement(terms, *names))[1] for name, terms in recipes().items()}
    for counting in (Counting(), BY_MINUTES):
        terms = sla(counting, combined=True)
        reports[f"healthy {counting.interval}"] = (await Product().statement(terms, "api", "app"))[1]
        half_watched = Product(watched_until={"app": START + HOUR})
        reports[f"half watched {counting.interval}"] = (await half_watched.statement(terms, "api", "app"))[1]
    workbooks = {name: workbook_bytes(report) for name, report in reports.items()}
    _, disputed = await two_outages().statement(TOGETHER, "api/acme", "app/acme")
    changed = with_number(workbook_bytes(disputed), 3, "E4", 0)  # the API's failed requests

    calculated = recalculated(workbooks | {"changed": changed}, tmp_path)
    for name, report in reports.items():
        assert 60 * summary_of(calculated[name], "Downtime (min)") == pytest.approx(report.uptime[0].downtime_seconds)
        for sheet, stored in cells_of(workbooks[name]).items():
            assert calculated[name][sheet] == pytest.approx(stored, abs=1e-6), (name, sheet)
    assert summary_of(calculated["changed"], "Downtime (min)") == 1
    assert summary_of(calculated["changed"], "Credit (% of the fee)") == 0
