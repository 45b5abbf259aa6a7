"""The weekly report's list of customers at risk."""

import pytest

from cfa.reports.generating.compute import compute_report
from cfa.reports.rendering.listings import build_listings
from cfa.uptime.book import UptimeRecord
from cfa.uptime.record import WatchedTime
from fivenines.config import parse
from tests.cfa.reports import sample_tenants as sample
from tests.cfa.reports.sample_tenants import MONTH
from tests.cfa.sample_company import Ledger

CONTRACT = """
slas: {always: TERMS}
customers: {acme: {sla: always, services: [api]}}
"""


@pytest.mark.parametrize(
    ("terms", "outcome"),
    [
        ("{target: 100 %, credits: 1000x, max_credit: 5 %}", "100 % (down 4 min, none allowed, credit 5 %)"),
        ("{target: 99.999 %, credits: {99.999 %: 3 days}}", "99.999 % (down 4 min, 24 s allowed, credit 3 days)"),
    ],
)
async def test_a_customer_at_risk_may_be_owed_days_or_have_a_target_of_100_percent(terms, outcome):
    config = parse(sample.SETTINGS + CONTRACT.replace("TERMS", terms), "fivenines.yaml").cfa
    spans = [(MONTH.start, MONTH.end)]
    record = UptimeRecord(watched=WatchedTime(spans, {"api": spans})).with_outages([sample.OUTAGES[1]])
    report = await compute_report(config, MONTH, Ledger([]), [], MONTH.end, record=record)

    (listing,) = build_listings(report, most=10)

    assert listing.lines == [(f"acme, {MONTH.name}", f"api missed {outcome}.")]
