"""The weekly report's summary answers three questions, in words and figures that a manager can read."""

import re
from dataclasses import replace

import pytest

from cfa.reports.rendering import page as as_sent
from cfa.reports.rendering.overview import build_overview
from cfa.reports.rendering.tenants import tenant_rows
from fivenines_core.wire.progress import UnknownTime
from tests.cfa.reports.as_read import render, render_mail_body
from tests.cfa.reports.silent_week import BY_MINUTES, WEEK, downtime_of, report_of, words_of
from tests.cfa.uptime.quiet_weeks import HOUR

MONDAY_MORNING = (WEEK.start + 8 * HOUR, WEEK.start + 10 * HOUR)
JARGON = r"(?i)canar|ledger|tenant|vantage|budget|digest|annex|probe|blip|2026-W?\d\d|api/"


def answers_of(report):
    return {answer.heading: dict(answer.lines) for answer in build_overview(report).answers}


@pytest.mark.slow
async def test_a_flawless_week_says_so_three_times():
    assert answers_of(await report_of(silences=())) == {
        "What was missed": {"": "Nothing."},
        "What it cost": {"Downtime": "none was seen.", "Credits owed to customers": "none so far."},
        "What is unknown": {"": "Nothing that could change a service's result."},
    }


@pytest.mark.slow
async def test_a_week_with_a_gap_is_no_all_clear():
    answers = answers_of(await report_of())
    assert answers["What was missed"] == {"": "Nothing, as far as is known."}
    assert list(answers["What is unknown"]) == ["Gap"]


@pytest.mark.parametrize(
    ("seconds", "verdict", "is_named"), [(20, "met", False), (20, "not_enough_watched", True), (90, "met", True)]
)
async def test_seconds_without_data_are_named_only_if_they_could_change_the_verdict(seconds, verdict, is_named):
    report = await report_of(silences=())
    unknown = UnknownTime(report.uptime[0].service, WEEK.start, WEEK.start + seconds, "not_watched")
    line = replace(report.uptime[0], unknown=(unknown,), uptime_verdict=verdict)
    assert ("was not monitored" in answers_of(replace(report, uptime=(line,)))["What is unknown"][""]) == is_named


@pytest.mark.slow
async def test_one_customers_downtime_is_named_although_the_service_had_none():
    answers = answers_of(await report_of(silences=(), recorded=[downtime_of("api/oak", MONDAY_MORNING)]))
    assert answers["What was missed"]["Orders API"] == "its objective was missed only for Oak Ltd (down 2 h)."
    assert answers["What it cost"]["Downtime"] == "none for a service as a whole."


@pytest.mark.slow
async def test_a_manager_meets_no_jargon_and_the_page_keeps_the_details_folded():
    report = await report_of(failing={"oak": MONDAY_MORNING})
    text, mail = render_mail_body(report, "")
    page = render(report)
    paper = render(report, on_paper=True)

    for html in (mail, paper, page.partition("<details")[0]):
        assert re.findall(JARGON, words_of(html.partition("<body")[2])) == []
    assert re.findall(JARGON, text) == []
    assert all(phrase in page.partition('id="engineers"')[2] for phrase in ("Annex", "Digest", "1 of 3 tenants missed"))


@pytest.mark.slow
async def test_no_value_in_the_pdf_or_the_mail_can_break_across_lines():
    report = await report_of(failing={"oak": MONDAY_MORNING})
    for html in (as_sent.render(report, on_paper=True), as_sent.render_mail_body(report, "")[1]):
        may_wrap = re.sub(r'(?s)<(style|svg).*?</\1>|nowrap">[^<]*', "", html)
        assert re.findall(r"\d (?:%|h|min|s)(?!\w)", may_wrap) == []


@pytest.mark.parametrize(
    ("terms", "failed"),
    [
        (BY_MINUTES, "40 of 3,360"),
        (BY_MINUTES | {"hours": "Mon-Fri 09:00-17:00"}, "20 in the time that counts"),
        ({"hours": "Mon-Fri 09:00-17:00"}, "20 in the time that counts"),
        ({"hours": "Mon-Fri 09:00-17:00", "interval": "period", "uptime_from": ["requests"]}, "20 of 800"),
    ],
)
async def test_failures_are_set_only_against_the_requests_of_the_same_time(terms, failed):
    report = await report_of("api/oak", terms=terms, silences=(), failing={"oak": MONDAY_MORNING})
    assert tenant_rows(report, most=1)[0].failed == failed
