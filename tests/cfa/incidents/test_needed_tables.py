"""A fault of needed tables pages once, and never hides a failure that it does not explain."""

import pytest

from fivenines.config import ConfigError
from fivenines_core.wire.categories import Connection, OperationClass, Outcome, Source
from fivenines_core.wire.observation import Observation
from fivenines_core.wire.series import Reading, Series
from tests.cfa.detectors.checks.story import Story
from tests.cfa.world import ENDPOINTS, START, ZONES

pytestmark = pytest.mark.slow
BOTH = pytest.mark.parametrize("needed", ["store", "db"])


class TableStory(Story):
    """A shop that needs the store, or the ``dynamodb:`` service db. Its tables are probed at four endpoints."""

    def __init__(self, needed, page_after="10s", table=None, **others):
        services = {"shop": {"needs": needed, "page_after": page_after}, **others}
        services["db"] = {"url": None, "dynamodb": "https://db.example"}
        canary = {"zones": ZONES, "cadence_seconds": 1, "endpoints": [{"name": "standard", "host": "store.example"}]}
        super().__init__(services, locations=ZONES, canary=canary)
        self.table, self.faults = table or ("canary" if needed == "store" else "db/canary"), []

    def readings(self, second, location, rule):
        """Add the probes of tables."""
        readings, at = super().readings(second, location, rule), int(START) + second
        for endpoint in ENDPOINTS:
            for operation in (OperationClass.WRITE, OperationClass.STRONG_READ):
                columns = {
                    "operation": operation,
                    "resource": self.table,
                    "check": endpoint,
                    "connection": Connection.FRESH,
                }
                series = Series(source=Source.CANARY, host=f"{location}-canary-1", zone=location, **columns)
                fails = any(start <= second < end and endpoint in where for start, end, where in self.faults)
                outcome = Outcome.SERVER_FAULT if fails else Outcome.SUCCESS
                failures = (Observation(at=at + 0.25, outcome=outcome, reason="http_500", **columns),) if fails else ()
                readings.append(Reading(series=series, at=at, counts={outcome: 1}, failures=failures))
        return readings

    def play(self, until, shop, *faults):
        """Return the pages, as (is it the shop's, second)."""
        self.faults = faults
        self.run(until - self.second, lambda probe: probe.service == "shop" and probe.second in range(*shop))
        return [(bool(sent.incident.affected), int(sent.at - START)) for sent in self.to() if sent.notify == "trigger"]


@BOTH
@pytest.mark.parametrize(("where", "page_after"), [(ENDPOINTS, "10s"), (["fips"], "10s"), (["fips"], "1s")])
def test_a_fault_that_breaks_the_shop_is_one_page(needed, where, page_after):
    story = TableStory(needed, page_after)
    story.play(35, (20, 45), (20, 45, where))
    story.restart()
    assert [is_shop for is_shop, _ in story.play(80, (20, 45), (20, 45, where))] == [False]
    page, update = story.to()[0], next(sent for sent in story.to() if sent.incident.affected)
    assert f"{needed}: " in story.text(page)
    assert "Needed by: shop" in story.text(page)
    assert update.reason == "follows"
    assert f"Already failing: {needed}" in story.text(update)
    assert all(incident.state == "closed" for incident in story.evaluator.incidents())


@BOTH
def test_a_total_outage_explains_a_later_failure(needed):
    assert len(TableStory(needed).play(70, (50, 70), (20, 70, ENDPOINTS))) == 1


@BOTH
@pytest.mark.parametrize(
    ("shop_from", "faults", "by"),
    [
        pytest.param(45, [(20, 99, ["fips"])], 57, id="during a fault that it had survived"),
        pytest.param(55, [(20, 35, ENDPOINTS)], 67, id="after the incident"),
        pytest.param(20, [(20, 40, ENDPOINTS)], 65, id="outlasts it"),
        pytest.param(20, [(20, 55, ["fips"]), (45, 99, ["account"])], 95, id="outlasts it, during another"),
        pytest.param(20, [(29, 30, ["fips"])], 37, id="beside a blip"),
    ],
)
def test_a_shop_that_fails_by_itself_pages(needed, shop_from, faults, by):
    assert sum(is_shop for is_shop, _ in TableStory(needed).play(by, (shop_from, 99), *faults)) == 1


@pytest.mark.parametrize(("needed", "others"), [("db", {}), ("store", {"store": {}})])
def test_tables_that_the_shop_does_not_need_explain_nothing(needed, others):
    assert len(TableStory(needed, table="canary", **others).play(33, (20, 99), (20, 99, ENDPOINTS))) == 2


def test_a_muted_page_does_not_suppress_another():
    story = TableStory("store")
    story.maintain("fips", 100, "endpoint")
    assert [is_shop for is_shop, _ in story.play(33, (20, 99), (20, 99, ["fips"]))] == [True]


def test_a_store_that_is_not_probed_cannot_be_needed():
    with pytest.raises(ConfigError, match="there is no service 'store'"):
        Story({"shop": {"needs": "store"}})
