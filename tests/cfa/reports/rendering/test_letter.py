"""A customer's report reads like a letter from the company."""

import asyncio
import email
import email.policy
import html
import re
import subprocess
from dataclasses import replace

import pytest

from cfa.config.destinations import SmtpConfig
from cfa.config.supplier import Supplier
from cfa.customers.documents import pack
from cfa.customers.files import Released
from cfa.customers.jobs import write_edition
from cfa.reports.generating.files import encode
from cfa.reports.model.audience import OPERATORS
from cfa.reports.model.period import Period
from cfa.reports.publishing.receivers import build_mail
from cfa.reports.rendering.page import render, render_mail_body
from cfa.reports.rendering.public_days import picture_of
from cfa.reports.rendering.public_opening import opening
from fivenines.config import ConfigError, parse
from fivenines_core.model.contracts import Counting, Threshold
from tests.cfa.reports import sample_tenants as sample
from tests.cfa.reports.sample_contracts import IN_DAYS, down_in, report_under, sla
from tests.cfa.reports.sample_statement import ACME, EXCLUSION, LOGO, down, report_of
from tests.cfa.reports.spreadsheets import cells_of

NOTE = '<script>alert(1)</script> {{ 7 * 7 }} =1+1 & "more"\nBcc: eve@example.org'
SUPPLIER = Supplier(name="Northwind", contact="O'Neil & Co <o'neil&co@northwind.example>", note=NOTE)


@pytest.mark.slow
async def test_the_verdict_and_the_credit_come_first():
    missed = await report_under(sla(credits=IN_DAYS), down_in((600, 720)))
    assert opening(missed) == "shop missed the agreed uptime of 99.9 %. You are owed a credit of 1 day of service."
    assert opening(await report_under(sla(), down_in())) == "shop met the agreed uptime of 99.9 %. No credit is due."
    assert opening(await report_under(sla(credits=()), down_in())) == "shop met the agreed uptime of 99.9 %."


async def test_what_was_not_measured_is_never_called_met_or_free_of_credit():
    assert opening(await report_of(unwatched_days=14)) == (
        "For Orders API, we measured too little to say whether the agreed uptime of 99.9 % was met. "
        "By what we have measured, no credit is due. "
        "For some of the time we have no record, which could change this result."
    )


async def test_the_picture_has_a_state_for_each_day():
    report = await report_of(down(299, day=10), down(300, day=11), unwatched_days=5, since="2026-02-03")
    ((_, days),) = picture_of(report, report.uptime[0]).rows
    states = ["not_counted"] * 2 + ["unknown"] * 3 + ["up"] * 5 + ["short", "long"] + ["up"] * 16
    assert [day.state for day in days] == states
    assert days[11].text == "12 Feb: 5 min of downtime"


async def test_a_quarter_has_a_row_for_each_month_with_its_days_in_their_columns():
    report = await report_of(down(300, day=11))
    quarter = Period.parse("2026-Q1")
    report = replace(report, period=quarter.name, start=quarter.start, end=quarter.end)
    rows = dict(picture_of(report, report.uptime[0]).rows)
    assert {month: len(days) for month, days in rows.items()} == {"Jan": 31, "Feb": 31, "Mar": 31}
    assert (rows["Feb"][11].state, rows["Feb"][28], rows["Mar"][0].state) == ("long", None, "future")


@pytest.mark.slow
async def test_the_letter_says_why_an_outage_does_not_count_as_long_as_it_lasted():
    whole, _ = render_mail_body(await report_under(sla(), down_in((600, 720))), "")
    assert "than it lasted" not in whole
    in_hours = sla(Counting(interval="1h", down_at=Threshold(0.01), hours="09:00-10:00"))
    shorter, _ = render_mail_body(await report_under(in_hours, down_in((0, 7200))), "")
    assert "or if some of it lay outside the agreed hours." in shorter
    longer, _ = render_mail_body(await report_under(in_hours, down_in((3900, 4020))), "")
    assert "can count for longer than it lasted" in longer


async def test_the_exact_rule_is_left_to_the_workbook():
    report = await report_under(sla(Counting()), down_in((600, 720)))
    assert "slot" not in render(report)
    assert any("slots of ten seconds" in str(cell) for cell in cells_of(encode(report, "xlsx"))["Summary"].values())


@pytest.mark.slow
async def test_the_companys_own_text_stays_text_and_replies_go_to_its_contact(tmp_path):
    report = await report_under(sla(), down_in((600, 720)), supplier=SUPPLIER)
    text, page = render_mail_body(report, "")
    assert NOTE in text
    assert NOTE in html.unescape(page)
    assert "<script>" not in page
    assert 'href="mailto:o%27neil%26co@northwind.example"' in page

    released = Released(pack(report), tmp_path / "edition")
    write_edition(released, None)
    server = SmtpConfig(sender="sla@northwind.example", recipients=("it@acme.example",))
    sent = build_mail(released.read(), released.folder, server, 0).as_bytes()
    mail = email.message_from_bytes(sent, policy=email.policy.default)
    assert [each.addr_spec for each in mail["Reply-To"].addresses] == ["o'neil&co@northwind.example"]
    assert mail["Bcc"] is None


@pytest.mark.parametrize(
    "contact", ["Call us", "a@example.org, b@example.org", "a@example.org\\nBcc: e@example.org", "=?x?@a.b"]
)
def test_a_contact_is_one_plain_address(contact):
    with pytest.raises(ConfigError, match=r"supplier.*contact"):
        parse(f'supplier: {{contact: "{contact}"}}', "fivenines.yaml")


@pytest.mark.slow
@pytest.mark.peer("pdftotext")
@pytest.mark.parametrize(("zone", "paper"), [("Europe/Berlin", "A4"), ("America/New_York", "letter")])
async def test_five_outages_with_their_reasons_fit_one_sheet(tmp_path, zone, paper):
    outages = [down(1234, day) for day in (5, 9, 14, 24)]
    options = {"rows": sample.ROWS, "windows": sample.WINDOWS, "excluded": [EXCLUSION]}
    report = await report_of(*sample.OUTAGES, *outages, **options)
    reason = ("A database failed over, and requests failed until the new one was ready.",)
    rows = tuple(row if row.kind == "counted" else replace(row, updates=reason) for row in report.downtime)
    assert sum(row.kind != "counted" for row in rows) == 5
    note = "To claim a credit, reply to this mail within 30 days. We will take it off your next invoice. " * 2
    report = replace(report, downtime=rows, time_zone=zone, supplier_note=note, supplier_contact="sla@example.org")
    logo_file = tmp_path / "logo.svg"
    logo_file.write_text(LOGO)
    (tmp_path / "report.pdf").write_bytes(encode(report, "pdf", logo_file))
    facts = (await asyncio.to_thread(subprocess.check_output, ["pdfinfo", tmp_path / "report.pdf"])).decode()
    assert re.search(r"Pages: +1\n", facts)
    assert f"({paper})" in facts


@pytest.mark.slow
async def test_no_value_breaks_across_lines_in_the_letter_or_in_our_own_report():
    for audience in (ACME, OPERATORS):
        text, mail = render_mail_body(await report_of(down(3010), audience=audience), "")
        assert "50 min 10 s" in text
        assert "50\xa0min\xa010\xa0s" in mail
        assert "50 min" not in re.sub("<[^>]+>", "", mail)
