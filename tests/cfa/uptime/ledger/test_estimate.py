"""Uptime from the ledger's counts, for checks without a record."""

import json

import pytest

from cfa.services.reading import read_shares
from cfa.uptime.calculator import UptimeCalculator, UptimeRecord
from cfa.uptime.excuses import Excuse
from cfa.uptime.record import RecordedOutage, WatchedTime
from fivenines.config import parse
from fivenines_core.model.spans import Stretch
from fivenines_core.wire.categories import Level
from fivenines_core.wire.totals import sum_rows
from tests.cfa.uptime.uptime_support import END, START, row


async def figures(rows, record=None, service="shop", **settings):
    class Ledger:
        async def totals(self, kind, start, end, parts="all"):
            return sum_rows(kind, [each for each in rows if start <= each.start < end])

    config = parse(
        json.dumps({"services": {"shop": {"url": "http://shop.example/", "every": "1m"} | settings}}), "test.yaml"
    )
    calculator = UptimeCalculator(config.cfa.inventory, record or UptimeRecord(), END)
    await read_shares(calculator, Ledger(), START, END)
    timeline = calculator.timeline(service)
    uptime = timeline.uptime(START, END, 0.99)
    assert sum(each.downtime_seconds for each in timeline.rows(START, END)) == pytest.approx(uptime.downtime_seconds)
    return uptime.downtime_seconds, uptime.watched_seconds, uptime.uptime_estimated


@pytest.mark.parametrize(("settings", "seconds"), [({}, 120), ({"quorum": 1}, 300)])
async def test_the_worst_check_counts_at_the_quorum_of_locations(settings, seconds):
    checkout = [row(0, 5 - bad, bad, zone=zone) for zone, bad in (("az1", 5), ("az2", 2), ("az3", 0))]
    home = [row(interval, 290, 10 * (interval == 0), check="home") for interval in (0, 1, 5)]
    assert await figures(checkout + home, **settings) == (seconds, 900, True)


async def test_one_failure_with_a_successful_retry_is_no_downtime():
    assert await figures([row(0, 4, 1), row(0, 1, 0, level=Level.CONFIRM)]) == (0, 300, True)


async def test_the_result_of_a_rare_check_holds_until_the_next():
    assert await figures([row(3, 1, 0), row(15, 0, 1)], every="1h") == (3600, 7200, True)


async def test_nothing_is_estimated_where_there_is_a_record():
    watched = WatchedTime([(START + 310, START + 600)], {"shop": [(START, END)]})
    assert await figures([row(1, 0, 5)], UptimeRecord(watched=watched)) == (0, 290, False)
    assert await figures([row(0, 3, 2), row(1, 0, 5)], UptimeRecord(watched=watched)) == (120, 590, True)
    outage = RecordedOutage(id="", service="shop", started_at=START, stretches=(Stretch(START, START + 77),))
    assert await figures([row(0, 3, 2)], UptimeRecord().with_outages([outage])) == (77, 300, True)


async def test_a_few_probes_before_a_stop_do_not_stand_for_five_minutes():
    assert await figures([row(0, 300, 0), row(1, 0, 7)], every="1s") == (7, 600, True)


async def test_failures_beside_a_recorded_outage_are_estimated():
    outage = RecordedOutage(id="", service="shop", started_at=START, stretches=(Stretch(START, START + 10),))
    assert await figures([row(0, 260, 40)], UptimeRecord().with_outages([outage]), every="1s") == (40, 300, True)


@pytest.mark.parametrize(("planned", "seconds"), [(70, 0), (45, 15)])
async def test_an_intervals_failures_are_put_down_to_its_planned_work_first(planned, seconds):
    record = UptimeRecord(windows=[Excuse(START + 20, START + 20 + planned, {"service": "shop"})])
    assert await figures([row(0, 240, 60)], record) == (seconds, 300, True)
