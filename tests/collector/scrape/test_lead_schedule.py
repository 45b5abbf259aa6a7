"""When a busy source is tallied."""

import numpy as np

from collector.scrape.lead_schedule import LeadSchedule
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.series import PartReadings, Series

SERIES = Series(source=Source.SERVER, host="a", zone="", operation=OperationClass.CHECK, resource="api")


def tallied_seconds(failing_seconds):
    """Scrape 200 tenants with 0.2 % of errors, and a quiet one whose only request fails in some scrapes."""
    rng = np.random.default_rng(0)
    schedule = LeadSchedule()
    good = dict.fromkeys(map(str, range(200)), 100)
    for at in range(0, 400, 2):
        failed = {tenant: count for tenant in good if (count := rng.binomial(100, 0.002))}
        if at in failing_seconds:
            failed["quiet"] = 1
        counts = {Outcome.SUCCESS: good, Outcome.SERVER_FAULT: failed}
        parts = PartReadings(series=SERIES, at=at, counts=counts, covered_seconds=2)
        schedule.note(parts, at)
        if at >= 60 and schedule.is_due(parts, at):
            yield at


def test_usual_errors_are_tallied_once_a_minute():
    assert list(tallied_seconds(())) == [60, 120, 180, 240, 300, 360]


def test_a_quiet_tenant_is_tallied_from_its_fifth_failure_until_a_minute_after_its_last():
    assert list(tallied_seconds(range(130, 201))) == [60, 120, *range(138, 260, 2), 300, 360]
