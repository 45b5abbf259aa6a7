"""What a customer reads is true under their own contract."""

from dataclasses import replace

import msgspec
import pytest

from cfa.reports.rendering.public_page import public_text
from cfa.uptime.record import WatchedTime
from fivenines_core.model.contracts import Counting
from fivenines_core.wire.api_customers import CustomerLine
from tests.cfa.reports.sample_contracts import (
    AS_MULTIPLE,
    BY_MINUTES,
    HOUR,
    IN_DAYS,
    down_in,
    excluded,
    report_under,
    sla,
)
from tests.cfa.uptime.logged import DAY, ledger_of, steady
from tests.cfa.uptime.uptime_support import START


async def text_under(terms, *spans, **options):
    return public_text(await report_under(terms, down_in(*spans), **options), most=100)


async def test_a_credit_in_days_with_a_limit():
    text = await text_under(sla(credits=IN_DAYS, max_credit=5), (600, 1800))
    assert "Credit: 5 days" in text
    assert "Uptime below 99.9 % (more than 1 min 26 s of downtime): 1 day\n" in text
    assert "At most, for each service: 5 days" in text


async def test_a_multiple_under_a_target_of_100_percent():
    text = await text_under(sla(target=1.0, credits=AS_MULTIPLE), (600, 720))
    assert "Downtime: 2 min, 0 s allowed\n  Credit: 1.39 %" in text
    assert "Uptime below 100 % (any downtime): 10 × the downtime's percentage" in text
    assert "rounded to two decimals" in text


async def test_a_correction_names_the_earlier_days():
    report = await report_under(sla(credits=IN_DAYS), down_in((600, 720)))
    old = msgspec.to_builtins(report.uptime[0]) | {"credit_days": 7, "time_left_seconds": 0}
    contract = replace(report.contract, version=2, replaces=START, replaced_lines=(msgspec.convert(old, CustomerLine),))
    assert "had 2 min of downtime and a credit of 7 days." in public_text(replace(report, contract=contract), most=100)


async def test_a_correction_names_the_earlier_figures_of_a_line_that_was_renamed_or_removed():
    report = await report_under(sla(), down_in((600, 720)))

    def corrected(*names):
        old = msgspec.to_builtins(report.uptime[0]) | {"downtime_seconds": 180, "time_left_seconds": 0}
        lines = tuple(msgspec.convert(old | {"service": name}, CustomerLine) for name in names)
        contract = replace(report.contract, version=2, replaces=START, replaced_lines=lines)
        return " ".join(public_text(replace(report, contract=contract), most=100).split())

    (present,) = report.uptime
    assert f"For {report.title_of(present.service)}, that report had 3 min of downtime" in corrected("old/acme")
    assert "For gone/acme, that report had 3 min of downtime" in corrected(present.service, "gone/acme")


@pytest.mark.slow
async def test_the_requests_and_the_workbook_are_named():
    text = await text_under(sla(), (600, 780), windows=[excluded(600, 660)])
    assert "There were 1,440 requests, of which 12 failed, apart from those in the times that are not counted." in text
    assert "The Excel workbook for this report" in text
    in_hours = await text_under(sla(replace(BY_MINUTES, hours="09:00-10:00")), (0, 2 * HOUR))
    assert "There were 1,440 requests in the whole period. In the time that counts, 360 failed." in in_hours
    assert "In the time that counts there were 360 requests, of which none failed." in await text_under(
        sla(Counting(interval="period", hours="09:00-10:00"))
    )


async def test_unread_time_is_stated_and_is_up():
    spans = [(START, START + DAY - HOUR)]
    text = await text_under(sla(), watched=WatchedTime(spans, {"shop": spans}, {"shop": spans}))
    assert "1 h could not be measured, and counts as available." in text
    assert "The figures cover" not in text


@pytest.mark.slow
async def test_only_the_contracts_sources_are_named():
    of_requests = sla(replace(BY_MINUTES, uptime_from=("servers",)))
    assert "tests" not in await text_under(of_requests, names=("shop/acme", "shop/idle"))
    assert "These figures come from our own tests of the service." in await text_under(
        sla(Counting(uptime_from=("checks",)))
    )


@pytest.mark.slow
async def test_outages_beyond_the_listed_ones_are_not_called_occasional_errors():
    down = [start + second for start in range(0, 53 * 900, 900) for second in range(60)]
    report = await report_under(sla(), ledger_of(steady("acme", range(0, DAY, 10), down)))
    assert "Shorter outages and occasional errors, counts as 3 min, 18 failed requests" in public_text(report, most=100)


@pytest.mark.slow
async def test_a_share_of_the_whole_period_earns_no_credit_while_it_can_still_fall():
    terms = sla(Counting(interval="period"), credits=IN_DAYS)
    assert "Credit: " in await text_under(terms, (600, 1800))
    assert "Credit: " not in await text_under(terms, (600, 1800), period=(0, 2 * DAY))
