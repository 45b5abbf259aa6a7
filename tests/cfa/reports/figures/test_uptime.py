"""The report's summary, its rows of downtime, and what customers may see of them."""

import csv
import random
import re
from dataclasses import replace
from html import unescape

import msgspec
import pytest

from cfa.config.report import FORMATS
from cfa.reports.generating.build import ReportTerms
from cfa.reports.generating.files import write_report
from cfa.reports.model.audience import Audience
from cfa.reports.model.period import Period
from cfa.reports.model.report import JobRuns, Report, ReportedIncident
from cfa.reports.model.sources import SourceHistory
from cfa.reports.rendering.layout import one_line_summary
from cfa.uptime.record import RecordedOutage
from fivenines_core.model.inventory import Inventory, MonitoredCheck, MonitoredService
from fivenines_core.model.spans import Stretch
from tests.cfa.detectors.checks import story
from tests.cfa.reports.as_read import render, render_mail_body
from tests.cfa.reports.from_rows import build_report
from tests.cfa.reports.report_files import text_of
from tests.cfa.sample_company import INCIDENTS, UPDATE, company_report
from tests.cfa.sample_report import WEEK, at, outage, record_of, rows

CHECK = MonitoredCheck(id="home", interval_seconds=60, timeout_seconds=10)
INVENTORY = Inventory(
    {name: MonitoredService(name=name, objective=0.999, checks={name: CHECK}) for name in ("shop", "wiki")}
)
TERMS = ReportTerms(region="local", objective=0.999, resources={}, inventory=INVENTORY)
SUMMARY = """\
Online shop missed its objective.

What happened
- Tue 8 Dec 09:12 to 09:14: Calendar was down for 2 min 10 s.
  Details: our tests of the service failed (for engineers: HTTP 502 on GET /health)
  “Restarted. (on-call)”
- Sat 12 Dec 18:05 to 18:19: 2 services were down for 14 min.
  Services: Online shop, Database
  Details: for Online shop, Database was down; \
for Database, our tests of the service failed (for engineers: HTTP 503 on GET /health)
  “Disk full; alert added. (on-call)”
- Sat 12 Dec 18:40 to 18:43: Online shop was down for 3 min.
  Details: our tests of the service failed (for engineers: HTTP 500 on POST /login)

What it cost
- Downtime: Online shop 17 min 10 s (10 min 4 s allowed), Database 14 min (50 min 24 s allowed), \
Calendar 2 min 10 s (10 min 4 s allowed).

What was missed
- Online shop: 99.8296 % uptime; its objective is 99.9 %.
- Scheduled jobs: backup (6 of 7 runs on time).

What is unknown
- Nothing that could change a service's result.
"""


def down(start, seconds, share=1.0, service="shop", **fields) -> RecordedOutage:
    fields.setdefault("stretches", (Stretch(start, start + seconds, share),))
    return RecordedOutage(id=str(start), service=service, started_at=start, **fields)


def report_of(*outages, period=WEEK, incidents=(), watched=None, now=None) -> Report:
    names = [*INVENTORY.services, *(one.service for one in outages)]
    record = record_of(names, (), [watched or (period.start - 3600, period.end + 3600)]).with_outages(outages)
    listed = [ReportedIncident.of(one) for one in incidents]
    return build_report(TERMS, period, (), (), listed, now=now or period.end + 7200, record=record)


def mail(report: Report) -> str:
    return render_mail_body(report, "")[0]


@pytest.mark.slow
@pytest.mark.peer("pdftotext")
async def test_mail_page_and_a_pdf_of_at_most_two_pages_begin_with_the_same_summary(tmp_path):
    report = replace(await company_report(tmp_path), runs=(JobRuns("backup", 6, 7),))
    text, html = render_mail_body(report, "")
    assert text.split("\n\n", 1)[1].startswith(SUMMARY)
    *pages, _ = text_of(write_report(report, ["pdf"], tmp_path)[0]).split("\f")
    assert len(pages) <= 2
    for shown in (html, render(report), pages[0]):
        assert "".join(SUMMARY.replace("\n- ", "").split()) in re.sub(r"<[^>]+>|\s", "", unescape(shown))
    assert "includes 10 s in 1 brief interruption" in text
    assert "Planned work: 1 h from Sun 02:00 (Online shop)" in text
    assert "not counted: Online shop 20 min" in " ".join("".join(pages).split())
    assert msgspec.json.decode(msgspec.json.encode(report), type=Report) == report


@pytest.mark.slow
@pytest.mark.peer("pdftotext")
async def test_no_format_of_a_public_report_holds_anything_private(tmp_path):
    private = [
        *("Disk full", "by mistake", "on-call", "HTTP 500", "/login", "10.1.2.3", "shop-health", "frankfurt"),
        *("console.example", "postgres", "Database", "Calendar", "wiki", "backup", *(one.id for one in INCIDENTS)),
    ]

    async def everything(audience):
        report = await company_report(tmp_path, audience)
        files = {path.name: text_of(path) for path in write_report(report, FORMATS, tmp_path / audience.title)}
        text, html = render_mail_body(report, "https://console.example/")
        return files | {"mail.txt": text, "mail.html": html, "subject": one_line_summary(report)}

    internal = "".join((await everything(Audience("Ours"))).values())
    assert [word for word in private if word not in internal] == []
    for name, text in (await everything(Audience("Acme", ("shop",), public=True))).items():
        assert [word for word in private if word in text] == [], name
        if name.endswith((".txt", ".html", ".pdf")):
            assert all(phrase in text for phrase in ("Acme", UPDATE, "17 min 10 s")), name


@pytest.mark.slow
async def test_a_teams_report_has_only_its_services(tmp_path):
    report = await company_report(tmp_path, Audience(services=("shop",)))
    assert {row.service for row in (*report.uptime, *report.outages, *report.weeks)} == {"shop"}
    assert not re.search("(?i)calendar|wiki|backup", msgspec.json.encode(report).decode())
    assert "Database was down" in mail(report)


@pytest.mark.parametrize("seed", range(2))
def test_the_rows_shown_add_up_although_they_are_rounded_and_cut_off(seed):
    chance = random.Random(seed)
    outages = [down(at(0, 5 * n), chance.randint(1, 9000), chance.random(), is_blip=n % 4 == 0) for n in range(30)]
    text = mail(report_of(*outages))
    events = re.findall(r"(?:was down for|which counts as) (.*)", text)
    ((total, rest),) = re.findall(r"(?m)^shop .* %  +(.*?)   .*; includes (.*)", text)

    def seconds(text):
        units = re.findall(r"(\d+) (h|min|s)\b", re.sub(r"\(.*\)", "", text))
        return sum(int(count) * {"h": 3600, "min": 60, "s": 1}[unit] for count, unit in units)

    truth = round(sum(one.stretches[0].seconds for one in outages))
    assert (len(events), seconds(total), seconds(" ".join([*events, rest]))) == (10, truth, truth)


def test_the_table_of_outages_adds_up_with_returns_folded_incidents_and_estimates(tmp_path):
    page = outage(at(3, 9), 600, 600, "", service="shop")
    again = replace(page.affected[0], earlier=((at(3, 9), at(3, 9, 2)),), since=at(3, 9, 7))
    page, folded = (
        replace(page, affected=(again, replace(again, service="wiki"))),
        replace(page, id="folded", folded_into=page.id),
    )
    stretches = (Stretch(at(3, 9), at(3, 9, 2)), Stretch(at(3, 9, 7), at(3, 9, 10)))
    recorded = [down(at(3, 9), 0, stretches=stretches, incident=folded.id), down(at(4, 9), 7, incident="lost")]
    record = record_of(["shop"], (), [(at(2, 0), WEEK.end)]).with_outages(recorded)
    counts = [row for row in rows("shop") if at(1, 14) <= row.start < at(1, 15)]
    incidents = [ReportedIncident.of(one) for one in (page, folded)]
    report = build_report(TERMS, WEEK, counts, (), incidents, now=WEEK.end, record=record)
    write_report(report, ["csv"], tmp_path)
    table = csv.DictReader(text_of(tmp_path / "fivenines-2026-W50-outages.csv").splitlines())
    assert [(line["incident"], float(line["downtime_seconds"]), line["downtime_kind"]) for line in table] == [
        (page.id, 120, ""), (page.id, 180, ""), ("", 240, "estimated"), ("", 7, "outage"),
    ]  # fmt: skip
    assert (report.uptime[0].downtime_seconds, report.uptime[0].uptime_estimated) == (547, True)


@pytest.mark.parametrize(("month", "hours"), [("2026-03", 743), ("2026-10", 745), ("2027-02", 672), ("2028-02", 696)])
def test_a_month_has_its_true_length_and_its_own_part_of_outages_at_midnight(month, hours):
    period = Period.parse(month, "Europe/Berlin")
    report = report_of(down(period.start - 100, 130), down(period.end - 20, 500), period=period)
    shop = report.uptime[0]
    assert (shop.downtime_seconds, shop.uptime) == (50, 1 - 50 / (hours * 3600))
    assert shop.downtime_allowed_seconds == pytest.approx(hours * 3.6)
    assert re.search(r" 202\d, .*\n\n2 of 2 (?s:.*) 1 \w+ 00:00: .* 30 s.\n.*\n.* 23:59 to .* 20 s", mail(report))


@pytest.mark.slow
def test_each_service_of_a_group_has_the_downtime_that_the_detector_recorded():
    run = story.Story({"db": {"title": "<b>Läden"}, "shop": {"needs": ["db"]}})
    run.run(30)
    run.run(170, story.down("db"))
    run.run(30, story.down("db", "shop"))
    run.run(120)
    terms, record = ReportTerms.of(run.config.cfa), run.evaluator.uptime_record(0)
    (incident,) = (ReportedIncident.of(one, terms.inventory) for one in run.evaluator.incidents())
    week = Period.week_of(incident.began_at)
    report = build_report(terms, week, (), (), [incident], now=week.end, record=record)
    assert [(one.service, round(one.duration_seconds or 0), one.downtime_seconds) for one in report.outages] == [
        ("db", 200, 200), ("shop", 30, 30),
    ]  # fmt: skip
    text, html = render_mail_body(report, "")
    assert "Services: <b>Läden (3 min 20 s), shop (30 s)" in text
    assert "for shop, <b>Läden was down" in text
    assert all("&lt;b&gt;Läden" in body and "<b>Läden" not in body for body in (html, render(report)))


@pytest.mark.parametrize(("wiki_seconds", "causes"), [(70, ()), (100, ("wiki",))])
def test_a_needed_service_is_the_cause_only_if_most_of_the_downtime_fell_into_its_outage(wiki_seconds, causes):
    services = INVENTORY.services | {"shop": replace(INVENTORY.services["shop"], needs=("wiki",))}
    terms = replace(TERMS, inventory=Inventory(services))
    outages = [down(at(1, 0), 180, share=0.6), down(at(1, 0), wiki_seconds, service="wiki")]
    record = record_of(services, (), [(WEEK.start, WEEK.end)]).with_outages(outages)
    report = build_report(terms, WEEK, (), (), [], now=WEEK.end, record=record)
    assert [row.caused_by for row in report.downtime if row.service == "shop"] == [causes]


def test_two_good_days_are_no_good_week():
    text = mail(report_of(watched=(at(0, 0), at(2, 3))))
    assert "2 services have no verdict, because too much of the time is unknown." in text
    assert "What was missed\n- Nothing, as far as is known." in text
    assert "What is unknown\n- 4 d 21 h of shop is unknown, because it was not monitored: from 9 Dec 03:00" in text


def test_a_running_week_is_not_said_to_be_poorly_watched():
    friday = at(4, 9)
    good = mail(report_of(watched=(WEEK.start, friday), now=friday))
    bad = mail(report_of(down(at(1, 9), 36_000), watched=(WEEK.start, friday), now=friday))
    assert "2 of 2 services are within the allowed downtime so far" in good
    assert "not monitored" not in good + bad
    assert "it was not monitored from 7 Dec 00:00 to 10 Dec 00:00 CET" in mail(
        report_of(watched=(at(3, 0), friday), now=friday)
    )


def test_a_long_cause_stays_out_of_an_events_first_line_and_cuts_no_name():
    hosts = tuple(f"customer-portal.eu-west.hosting.shop{number}.example.com" for number in range(3))
    report = report_of(down(at(1, 9), 36_000))
    rows = tuple(replace(row, summary="word " * 50, parts=hosts, is_ongoing=True) for row in report.downtime)
    line = next(line for line in mail(replace(report, downtime=rows)).splitlines() if "still failing" in line)
    assert line.endswith(f"{hosts[0]}, {hosts[1]} and {hosts[2]}.")
    assert "word" not in line


@pytest.mark.slow
def test_a_source_that_began_late_names_its_own_time():
    checks = SourceHistory(
        service="shop",
        source="checks",
        uptime=1,
        downtime_seconds=0,
        counts_for_uptime=True,
        start=WEEK.start,
        step_seconds=3600,
        steps=(1,),
        watched_seconds=3600,
    )
    clients = replace(checks, source="clients", watched_seconds=WEEK.end - WEEK.start)
    report = replace(report_of(down(at(1, 9), 36_000)), sources=(checks, clients))
    assert "down 0 s in the 1 h measured" in render(report)


def test_a_live_outage_counts_up_to_now():
    report = report_of(down(at(1, 9), 42, is_ongoing=True), watched=(at(1, 9), at(1, 10)), now=at(1, 9) + 42)
    assert "Since Tue 8 Dec 09:00, and still failing: shop was down for 42 s." in mail(report)
    assert "Nothing was observed" not in render(report)


def test_a_removed_service_comes_last_and_is_not_counted():
    report = report_of(down(at(1, 0), 9000, service="ftp"))
    assert [line.service for line in report.uptime] == ["shop", "wiki", "ftp"]
    assert one_line_summary(report) == "2 of 2 services met their objective"
    assert "Downtime: ftp 2 h 30 min (since removed)" in mail(report)


def test_a_ticket_for_slow_responses_is_neither_failure_nor_downtime():
    slow = outage(at(1, 9), 900, 300, "<b>Reindexing</b>", service="shop")
    report = report_of(incidents=[replace(slow, category="latency", severity="ticket", paged_at=None)])
    page = render(report)
    assert [one.downtime_seconds for one in (report.uptime[0], *report.outages)] == [0, 0]
    assert all(phrase in page for phrase in ("shop, warning:", "&lt;b&gt;Reindexing"))
    assert "requests failed" not in page
    assert page.count("one interval late") == 1
