"""The colour of a day follows its downtime, also without an incident."""

import pytest

from cfa.api.public.days import calendar_until, service_days
from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.record import RecordedOutage
from fivenines_core.model.spans import Stretch
from tests.cfa.detectors.checks.story import Story
from tests.cfa.sample_report import record_of
from tests.cfa.world import START

CALENDAR = calendar_until(START, "UTC")
YESTERDAY = CALENDAR.midnights[-3]
TWO_HOURS = (YESTERDAY, YESTERDAY + 7200)


@pytest.mark.parametrize(
    ("share", "objective", "maintenance", "state"),
    [
        (0.3, 0.999, [], "disrupted"),
        (0.02, 0.999, [], "degraded"),
        (0.1, 0.99, [], "operational"),
        (0.3, 0.999, [TWO_HOURS], "maintenance"),
    ],
)
def test_a_long_partial_outage_colours_its_day_by_what_it_cost(share, objective, maintenance, state):
    outage = RecordedOutage(id="1", service="shop", started_at=YESTERDAY, stretches=(Stretch(*TWO_HOURS, share),))
    record = record_of(["shop"], (), [(YESTERDAY, START)]).with_outages([outage])
    calculator = UptimeCalculator(Story({"shop": {}}).config.cfa.inventory, record, START)
    days = service_days(CALENDAR, {}, objective, [], maintenance, timeline=calculator.timeline("shop"))
    assert days[-2].state == state
