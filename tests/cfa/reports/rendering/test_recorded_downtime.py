"""Recorded downtime is a row. Operators read who recorded it and why, and customers only the public reason."""

import csv
import io

import pytest

from cfa.config.report import FORMATS
from cfa.reports.rendering.sheets import csv_bytes, table_columns
from tests.cfa.reports.as_read import render_mail_body
from tests.cfa.reports.silent_week import BY_MINUTES, DEAD, PUBLIC_REASON, downtime_of, report_of, texts_of

WHO_AND_WHY = "recorded by marker-person: marker-reason"


def outages_of(report):
    rows = csv.DictReader(io.StringIO(csv_bytes(table_columns(report, "outages")).decode("utf-8-sig")))
    return [(row["service"], row["downtime_kind"], row["summary"], row["public_reason"]) for row in rows]


def mail_of(report):
    return render_mail_body(report, link="")[0]


@pytest.mark.slow
@pytest.mark.peer("pdftotext")
async def test_the_weekly_report_says_who_recorded_it_and_why(tmp_path):
    report = await report_of(recorded=[downtime_of("api")])
    texts = texts_of(report, tmp_path, "html", "pdf")
    for name in ("html", "pdf", "mail.txt", "mail.html"):
        assert "Orders API was down for 1 h 25 min." in texts[name], name
        assert f"Cause {WHO_AND_WHY} “{PUBLIC_REASON}”" in texts[name], name
        assert "a gap" not in texts[name]
    assert "It also has the recorded downtime, which is in none of them." in texts["html"]
    assert outages_of(report) == [("api", "recorded", WHO_AND_WHY, PUBLIC_REASON)]


@pytest.mark.slow
async def test_what_was_recorded_for_some_tenants_is_listed_once_for_the_operator():
    report = await report_of(recorded=[downtime_of("api/elm"), downtime_of("api/fir")])
    for phrase in ("for 1 h 25 min, which hit customers elm and fir.", WHO_AND_WHY, f"“{PUBLIC_REASON}”"):
        assert mail_of(report).count(phrase) == 1
    assert outages_of(report) == [(name, "recorded", WHO_AND_WHY, PUBLIC_REASON) for name in ("api/elm", "api/fir")]
    assert report.uptime[0].downtime_seconds == 0


@pytest.mark.slow
@pytest.mark.peer("pdftotext")
@pytest.mark.parametrize(("line", "terms"), [("api/oak", {}), ("api/oak", BY_MINUTES), ("api", {})])
async def test_a_customer_reads_only_the_public_reason(tmp_path, line, terms):
    report = await report_of(line, terms=terms, recorded=[downtime_of(line)])
    texts = texts_of(report, tmp_path, *FORMATS)
    for name in ("html", "pdf", "mail.txt", "mail.html"):
        assert "29 Sep 10:15 to 11:40" in texts[name], name
        assert f"“{PUBLIC_REASON}”" in texts[name], name
        assert "that we have entered by hand" in texts[name], name
    assert (
        "- Outage, entered by hand, 29 Sep 10:15 to 11:40, lasted 1 h 25 min, counts as 1 h 25 min" in texts["mail.txt"]
    )
    assert outages_of(report) == [(line, "recorded", "", PUBLIC_REASON)]
    if report.contract:
        assert f"Recorded downtime: {PUBLIC_REASON}" in texts["proof.csv"]
    assert [name for name, text in texts.items() if "marker-" in text] == []


@pytest.mark.slow
@pytest.mark.parametrize("terms", [{}, BY_MINUTES])
async def test_what_was_recorded_for_another_tenant_changes_nothing_in_a_statement(terms):
    with_record = await report_of("api/oak", "api", terms=terms, recorded=[downtime_of("api/elm")])
    assert with_record == await report_of("api/oak", "api", terms=terms)


@pytest.mark.slow
async def test_the_method_makes_an_exception_of_it_only_where_there_is_some():
    with_some = await report_of("api/oak", terms=BY_MINUTES, recorded=[downtime_of("api")])
    assert "counts as available, except in an outage that we have entered by hand." in mail_of(with_some)
    without = await report_of("api/oak", terms=BY_MINUTES)
    assert "Any minute without requests counts as available." in mail_of(without)
    assert "by hand" not in mail_of(without)


async def test_an_idle_tenants_recorded_downtime_is_not_put_down_to_checks():
    report = await report_of("api/idle", recorded=[downtime_of("api", DEAD)])
    assert "Target missed\n" in mail_of(report)
    assert "tests alone" not in mail_of(report)
