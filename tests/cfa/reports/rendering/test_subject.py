"""A report's subject has its dates and its verdict in 80 characters."""

from dataclasses import replace

import pytest

from cfa.reports.model.period import Period
from cfa.reports.rendering.subject import mail_subject
from cfa.reports.rendering.wording import period_dates
from tests.cfa.reports import silent_week
from tests.cfa.reports.grouped_week import down, report_of
from tests.cfa.sample_report import at

DATES = {
    "2026-W50": "7 to 13 Dec 2026",
    "2026-W49": "30 Nov to 6 Dec 2026",
    "2026-W53": "28 Dec to 3 Jan 2027",
    "2026-09": "September 2026",
    "2026-Q4": "Q4 2026",
    "2026": "Year 2026",
    "2026-12-07": "Mon 07 Dec 2026",
    "2026-11-15-to-2027-11-14": "15 Nov 2026 to 14 Nov 2027",
}


def test_a_week_is_named_by_its_dates():
    assert {name: period_dates(Period.parse(name)) for name in DATES} == DATES


@pytest.mark.slow
async def test_the_verdict_is_brief_only_if_the_whole_one_does_not_fit():
    assert mail_subject(await report_of()) == "Availability, 7 to 13 Dec 2026: 5 of 5 services met their objective"
    report = await report_of(down("shop", at(1, 9), 1200), down("cart", at(1, 9), 1200))
    assert mail_subject(report) == "Availability, 7 to 13 Dec 2026: 2 of 5 objectives missed"


@pytest.mark.slow
async def test_a_brief_verdict_is_no_all_clear_if_data_is_missing_or_a_credit_is_owed():
    assert mail_subject(await silent_week.report_of()).endswith(": objective met; data is missing")
    owing = await silent_week.report_of(silences=(), recorded=[silent_week.downtime_of("api/oak")])
    assert mail_subject(owing).endswith(": objective met; credits owed")


@pytest.mark.slow
@pytest.mark.parametrize("count", [2, 10_000])
async def test_no_title_count_or_period_crowds_out_the_verdict(count):
    report = await silent_week.report_of(recorded=[silent_week.downtime_of("api")])
    report = replace(report, title="A team\r\nwith a long name " * 4, uptime=report.uptime * count)
    for name, dates in DATES.items():
        period = Period.parse(name)
        subject = mail_subject(replace(report, period=name, start=period.start, end=period.end))
        assert len(subject) <= 80
        assert subject.isprintable()
        assert subject.endswith(f"{dates}: {count:,} of {count:,} objectives missed; credits owed")
