"""What the page of a service with a DynamoDB table says, and the report's files as other programs read them."""

import re
import subprocess
from dataclasses import replace
from pathlib import Path
from xml.etree import ElementTree as ET

import duckdb
import pytest

from cfa.reports.generating.build import ReportTerms
from cfa.reports.generating.files import write_report
from cfa.reports.model.report import LatencyLine, Report
from cfa.reports.publishing.edition import KEPT_WEEKS, delete_old_editions
from cfa.reports.rendering.layout import build_headlines, describe_failures, mail_facts, one_line_summary
from cfa.reports.rendering.wording import budget
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.codec import IntervalRow
from tests.cfa.reports.as_read import render, render_mail_body
from tests.cfa.reports.from_rows import build_report
from tests.cfa.sample_report import WEEK, sample, table_rows
from tests.collector.samples import make_series
from tests.dashboards.peers import program

TERMS = ReportTerms(region="local", objective=0.999, resources={})
NAMES = ["=1+1", "{=1+1}", "00123", "1e5", "2026-12-01", "TRUE", "@a", "<b>x&", "<r>x</r>", "_x0041_", "注文", "заказы"]


def tables(names: list[str], terms: ReportTerms = TERMS) -> Report:
    """The first table has no failure, and each other has one more."""
    counts = ({Outcome.SUCCESS: 10_000 - bad, Outcome.SERVER_FAULT: bad} for bad in range(len(names)))
    found = [
        IntervalRow(series=make_series(resource=one), start=WEEK.start, version=1, counts=next(counts)) for one in names
    ]
    return build_report(terms, WEEK, found, now=WEEK.end)


@pytest.mark.slow
def test_a_service_has_its_budget_trend_gaps_and_own_incidents() -> None:
    """Times are local, an incident ends with its last failure, and its note is on the page and in the mail."""
    report = sample("shop", "payments", of_tables=True)
    payments, shop = build_headlines(report)
    assert one_line_summary(report) == "2 services: 1 missed (payments), 1 met"
    assert describe_failures(shop, report) == "2 incidents, 12 min 40 s in all. About 1 in 2,300 requests failed."
    incident, outage = shop.outages[0]
    endless, warning = (
        replace(outage, began_at=WEEK.start - 9e4, ended_at=None),
        replace(incident, severity="ticket", failures=0),
    )
    assert describe_failures(replace(shop, outages=((incident, endless),)), report).startswith(
        "1 incident, 7 d in all."
    )
    assert describe_failures(replace(shop, outages=((warning, endless),)), report).startswith("1 incident. About")
    assert dict(mail_facts(shop, report)) == {
        "Failures allowed in 30 days": "73 % left",  # 694 failures of the 2,590.5 allowed
        "Last four weeks": "99.9751 % → 100 % → 99.9537 % → 99.9562 %",
        "Slowest hour": "Thu 08:00 (99 % within 2,000 ms)",
        "Without data": "25 min",
    }
    beyond_all_bounds = replace(shop, summary=replace(shop.summary, slowest_p99_ms=None))
    limit = LatencyLine(
        vantage="canary", level="attempt", scope="shop", limit_ms=2500, n=9, slow=9, ratio=0.0, low=0.0, high=0.3,
        objective=0.99, verdict="breach",
    )  # fmt: skip
    facts = dict(mail_facts(beyond_all_bounds, replace(report, latency=(limit,))))
    assert facts["Slowest hour"] == "Thu 08:00 (over 1 % above 2,500 ms)"
    assert [one.notes for one, _ in payments.outages] == [("The provider's gateway was down. (on-call)",)]
    assert "POST /orders\n" in render_mail_body(report, "")[0]
    for text in (render(report), *render_mail_body(report, "")):
        assert all(phrase in text for phrase in ("Tue 14:40", "33 % of requests failed, in zone az1", "rolled back"))


def test_the_subject_mentions_unobserved_time() -> None:
    """One good day is no good week, and a service without any result is still listed."""
    monday = [one for one in table_rows("shop") if 0 <= one.start - WEEK.start < 86400]
    report = build_report(replace(TERMS, services=("shop", "mail")), WEEK, monday, now=WEEK.end)
    assert one_line_summary(report) == "2 services: 1 unobserved, 1 met; watched 14 % of the time"


def test_an_overspent_budget_and_an_objective_of_100_percent_are_worded() -> None:
    assert [budget(left) for left in (1.0, 0.0, -0.12, -2.4)] == [
        "100 % left",
        "0 % left",
        "12 % over",
        "spent 3.4 times",
    ]
    report = tables(["clean", "failed"], replace(TERMS, resources={"clean": 1.0, "failed": 1.0}))
    assert [one.verdict for one in report.totals] == ["breach", "not_enough_evidence"]


@pytest.mark.slow
def test_every_table_is_in_the_totals_and_shorter_lists_say_so(tmp_path: Path) -> None:
    """DuckDB finds all names as they were written, and typed columns in an empty table."""
    names = [*(f"t{number}" for number in range(250 - len(NAMES))), *NAMES]
    report = tables(names)
    write_report(report, ["parquet"], tmp_path)
    stem = tmp_path / "fivenines-2026-W50"
    assert duckdb.sql(
        f"SELECT bad, scope FROM '{stem}-totals.parquet' WHERE scope_kind != 'service' ORDER BY bad"
    ).fetchall() == list(enumerate(names))
    assert duckdb.sql(f"SELECT id, paged_at FROM '{stem}-incidents.parquet'").types == ["VARCHAR", "DOUBLE"]
    page, (text, html) = render(report, 40), render_mail_body(report, "")
    assert "209 more rows" in page  # the name with a slash is a part of a service
    assert all("239 more" in body for body in (text, html))
    assert all("&lt;b&gt;x&amp;" in body and "<b>x&" not in body for body in (page, html))


@pytest.mark.slow
@pytest.mark.peer("libreoffice")
def test_libreoffice_reads_text_as_text_and_numbers_as_numbers(tmp_path: Path) -> None:
    (book,) = write_report(tables(NAMES), ["xlsx"], tmp_path)
    office = [program("soffice"), f"-env:UserInstallation={tmp_path.as_uri()}/profile", "--headless"]
    subprocess.run([*office, "--convert-to", "fods", book], cwd=tmp_path, check=True, timeout=300)
    found = {}
    for row in ET.parse(book.with_suffix(".fods")).findall(".//{*}table[1]/{*}table-row"):
        kinds = [cell.get("{urn:oasis:names:tc:opendocument:xmlns:office:1.0}value-type") for cell in row]
        if len(row) > 6:
            found["".join(row[3].itertext()).strip()] = kinds[3:7]
    assert {name: found.get(name) for name in NAMES} == {
        name: ["string", "float", "float", "percentage"] for name in NAMES
    }
    assert set(re.findall(r'table:formula="of:=(.*?)"', book.with_suffix(".fods").read_text())) <= {"TRUE()", "FALSE()"}


@pytest.mark.slow
@pytest.mark.peer("pdftotext")
def test_the_pdf_has_a_page_a_service_and_keeps_other_scripts(tmp_path: Path) -> None:
    reader, report = program("pdftotext"), sample("shop", "payments", of_tables=True)
    noted = tuple(replace(one, notes=("注文 заказы Ελλάδα",)) for one in report.incidents)
    (pdf,) = write_report(replace(report, incidents=noted), ["pdf"], tmp_path)
    payments, shop, *rest = subprocess.check_output([reader, pdf, "-"]).decode().split("\f")
    assert "promised 99.95 %: missed" in payments
    assert all(phrase in shop for phrase in ("99.95 %", "73 % left", "注文", "заказы", "Ελλάδα"))
    assert all(phrase in "".join((shop, *rest)) for phrase in ("Trends", "Sun"))


def test_csv_columns_keep_their_positions(tmp_path: Path) -> None:
    """Programs may read them by position: new columns go to the end."""
    headers = {
        "coverage": "zone,endpoint,intervals,observed_intervals,unobserved_minutes,attempts,unobserved,reasons",
        "days": "vantage,level,scope_kind,scope,day,good,bad,ratio,coverage",
        "figures": "vantage,scope_kind,scope,view,n,bad,excluded,ratio,objective,verdict,intervals,empty_intervals,failing_intervals,level,low,high,lost_seconds,credit_percent,note,coverage,of_service",
        "incidents": "id,severity,state,scope,operations,side,began_at,paged_at,closed_at,duration_seconds,summary,episodes,began_at_utc,paged_at_utc,closed_at_utc",
        "intervals": "vantage,start,processed,errors,attempted,good,bad,excluded,version,level,start_utc",
        "outages": "incident,episode,service,began_at,ended_at,duration_seconds,scope,paged_at,acknowledged_at,recovered,budget_burned,failure_ratio,checks,locations,began_at_utc,ended_at_utc,paged_at_utc,acknowledged_at_utc",
        "weeks": "service,week,start,good,bad,ratio,pages,blips,start_utc",
        "latency": "vantage,level,scope,limit_ms,n,slow,ratio,low,high,objective,verdict",
    }
    write_report(tables([]), ["csv"], tmp_path)
    for table, header in headers.items():
        assert (tmp_path / f"fivenines-2026-W50-{table}.csv").read_text(encoding="utf-8-sig").startswith(header)


@pytest.mark.slow
def test_a_short_report_has_pages_for_the_worst_services_and_lists_all() -> None:
    page = render(sample("shop", "payments", of_tables=True), max_services=1, on_paper=True)
    assert re.findall(r'href="#(page-\d)">(\w+)', page) == [("page-0", "payments")]
    assert re.findall(r'id="(page-\d)"', page) == ["page-0"]
    assert page.count('class="trend"') == 1
    assert "<strong>shop</strong>" in page
    assert "The HTML report has 1 more." in page


def test_only_the_oldest_weeks_are_deleted(tmp_path: Path) -> None:
    weeks = [week.name for week in WEEK.weeks(KEPT_WEEKS + 2)]
    for name in (*weeks, "0-mine"):
        (tmp_path / name).mkdir()
        (tmp_path / name / "mail.txt").touch()
    delete_old_editions(tmp_path)
    assert sorted(folder.name for folder in tmp_path.iterdir()) == ["0-mine", *weeks[2:]]
