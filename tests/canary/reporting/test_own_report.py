"""A canary's report on itself arrives when it changes, and never costs a result."""

from dataclasses import replace

import pytest
from msgspec import structs

from canary.config import CanaryConfig
from canary.reporting.counts import BatchContent
from canary.reporting.own_report import ReportTimer, build_report
from canary.reporting.spool import Spool
from canary.reporting.transport import SendResult
from collector.ingest import shape
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.canary_report import REPORT_SECONDS, CanaryReport, UnusableCheck
from fivenines_core.wire.codec import Batch, encode_readings
from fivenines_core.wire.series import Health
from tests.canary.reporting.transports import transport_rig, until
from tests.canary.running.fake_stack import free_ports, running
from tests.canary.world import collector_server
from tests.collector.samples import make_batch

HEALTH = Health(host="h", zone="z", at=0.0, untrusted=False)
REPORT = CanaryReport(version="1", digest="d", checks=1, clock_offset_seconds=0.0)


def test_the_report_is_sent_on_change_and_repeated():
    timer, drifted, changed = ReportTimer(), replace(REPORT, clock_offset_seconds=0.2), replace(REPORT, digest="e")
    steps = [(REPORT, 0), (drifted, 1), (changed, 2), (changed, 1 + REPORT_SECONDS), (changed, 2 + REPORT_SECONDS)]
    assert [timer.attach(HEALTH, *step).report for step in steps] == [REPORT, None, changed, None, changed]


def test_a_waiting_report_is_not_displaced_by_newer_health():
    spool = Spool("h", "z", "b")
    spool.add(BatchContent(), structs.replace(HEALTH, report=REPORT))
    spool.add(BatchContent(), structs.replace(HEALTH, at=1.0))
    assert spool.next(1.0).batch.health == structs.replace(HEALTH, at=1.0, report=REPORT)


def test_long_texts_fit_the_collectors_limits():
    unusable = [UnusableCheck(check="c" * 999, reason="cannot_prepare", detail="\udcff" + "d" * 9999)] * 50
    report = build_report(CanaryConfig(), "z", "1", unusable)
    shape.check(
        encode_readings(
            Batch(host="h", zone="z", boot="b", sequence=1, sent_at=0, health=structs.replace(HEALTH, report=report))
        )
    )
    assert (report.unusable_count, len(report.unusable)) == (50, 20)


@pytest.mark.peer
@pytest.mark.slow
async def test_with_jetstream_the_report_arrives_with_the_results(tmp_path):
    batch = make_batch()
    batch = make_batch(
        health=structs.replace(HEALTH, host=batch.host, zone=batch.zone, at=batch.sent_at, report=REPORT)
    )
    async with transport_rig("jetstream", tmp_path) as link, link.collector() as client:
        assert await link.offer(batch) is SendResult.TAKEN
        entries = []

        async def has_arrived():
            _, entries[:] = await client.get("/v1/feed?after=0")
            return bool(entries)

        await until(has_arrived, 60)
    assert [(len(entry["readings"]), bool(entry["health"][0].get("report"))) for entry in entries] == [(1, True)]


@pytest.mark.slow
async def test_a_canary_without_checks_reports_its_zones_digest():
    async with collector_server() as collector:
        config = CanaryConfig(
            collectors=(collector.url,),
            spool={"dir": None},
            admin_ports=free_ports(),
            inventory=Inventory(digests={"az1": "one", "az2": "two"}),
        )
        async with running(config):
            await collector.until(lambda: bool(collector.batches), seconds=60)
    assert (collector.batches[0].health.report.digest, collector.batches[0].health.report.checks) == ("one", 0)
