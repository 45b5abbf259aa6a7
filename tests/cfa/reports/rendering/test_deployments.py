"""The internal report says which outages followed a deployment. A public one has no trace of any."""

import msgspec
from msgspec import structs

from cfa.config.report import ReportConfig
from cfa.reports.generating.order import Order
from cfa.reports.model.public_fields import to_document
from fivenines_core.wire.deployment import Deployment
from tests.cfa.reports.as_read import render_mail_body
from tests.cfa.reports.grouped_week import GROUPS, config_of, down
from tests.cfa.sample_company import Ledger
from tests.cfa.sample_report import WEEK, record_of

FIRST, SECOND, THIRD = (WEEK.start + day * 86_400 for day in (1, 2, 3))
DEPLOYMENTS = [
    Deployment(service=service, version=version, at=at, source="checks")
    for service, version, at in (
        ("shop", "seen-late", THIRD + 10),
        ("api", "of-another", SECOND - 60),
        ("shop", "too-early", SECOND - 1_801),
        ("shop", "rollback", FIRST + 50),
        ("shop", "<b>4.18.2", FIRST - 120),
        ("shop", "replaced", FIRST - 600),
    )
]


async def report_of(deployments, **settings):
    outages = [down("shop", start, 300) for start in (FIRST, SECOND, THIRD)]
    record = record_of(GROUPS, (), [(WEEK.start, WEEK.end + 3600)]).with_outages(outages)
    record = structs.replace(record, deployments=deployments)
    return await Order(config_of(), ReportConfig(**settings), WEEK, WEEK.end + 3600, [], record).compute(Ledger([]))


async def test_each_outage_names_the_deployment_that_it_followed():
    report = await report_of(DEPLOYMENTS)
    assert [row.deployment and row.deployment.version for row in report.downtime] == ["<b>4.18.2", None, "seen-late"]
    text, html = render_mail_body(report, "")
    assert "Deployed: shop <b>4.18.2 (2 min before the outage began)" in text
    assert "Deployed: shop seen-late (10 s after the outage began)" in text
    assert "&lt;b&gt;4.18.2" in html
    assert report.uptime == (await report_of([])).uptime


async def test_a_public_report_is_the_same_with_and_without_deployments():
    report = await report_of(DEPLOYMENTS, public=True)
    assert report.downtime
    assert report == await report_of([], public=True)  # its page, workbook and mail are all made from this
    assert b"deployment" not in msgspec.json.encode(to_document(report))
