"""A maintenance window covers the services that need its own, but only while those fail."""

import pytest

from tests.cfa.detectors.checks.story import down
from tests.cfa.detectors.jobs.story import DAILY, JobStory
from tests.cfa.status_story import StatusStory

NEVER = (0, 0)


def planned(every=5, seconds=900, **fields):
    services = {"db": {}, "api": {"needs": ["db"]}, "shop": {"needs": ["api"], "page_after": "20s"}}
    story = StatusStory({name: own | {"every": f"{every}s"} for name, own in services.items()})
    story.plan(seconds, scope={"service": "db"}, **fields)
    return story


def run(story, until, **outages):
    def fails(probe):
        return probe.second in range(*outages.get(probe.service, NEVER))

    story.run(until - story.second, fails, step=5)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("every", "db", "shop", "paged_at"),
    [
        pytest.param(5, (60, 200), (60, 215), None, id="recovers a little later"),
        pytest.param(5, (60, 75), (60, 90), None, id="due only after the recovery"),
        pytest.param(60, (55, 280), (55, 305), None, id="seen first and recovers last"),
        pytest.param(5, NEVER, (60, 999), 80, id="db is healthy"),
        pytest.param(60, NEVER, (60, 999), 120, id="db is healthy and seldom probed"),
        pytest.param(5, (200, 999), (60, 999), 80, id="failed long before"),
        pytest.param(60, (160, 999), (60, 999), 120, id="paged shortly before"),
        pytest.param(5, (60, 200), (60, 999), 220, id="outlasts the recovery"),
        pytest.param(5, (60, 100), (200, 999), 220, id="fails after the recovery"),
    ],
)
def test_a_follower_pages_only_for_its_own_failure(every, db, shop, paged_at):
    story = planned(every)
    story.phases["db"] = 50
    run(story, 150, db=db, shop=shop)
    story.restart()
    run(story, 400, db=db, shop=shop)
    assert [second for _, second in story.messages()] == ([paged_at] if paged_at else [])
    assert story.states()["shop"] == ("disrupted" if paged_at else "operational")
    assert len(story.outages("shop")) == bool(paged_at)


@pytest.mark.parametrize(("fields", "latest"), [({"seconds": 100}, 105), ({"kind": "silence"}, 50)])
def test_neither_an_ended_window_nor_a_silence_covers_a_follower(fields, latest):
    story = planned(**fields)
    run(story, latest + 5, db=(30, 999), shop=(30, 999))
    assert any("shop" in sent.incident.services for sent in story.to())


@pytest.mark.parametrize("last_result", [0, 50])
def test_a_service_that_nobody_probes_covers_nothing(last_result):
    story = planned()
    story.run(200, lambda p: None if p.service == "db" and p.second > last_result else p.second >= 30, step=5)
    assert any("shop" in sent.incident.services for sent in story.to())


def test_a_follower_shows_the_message_and_its_downtime_is_planned():
    story = planned(exclude=True, needs={"shop": ["db"]}, public_message="Upgrade")
    assert [each.message for each in story.summary("shop").maintenance] == ["Upgrade"]
    run(story, 100, db=(30, 130), shop=(30, 140))
    assert story.states() == {"db": "maintenance", "api": "operational", "shop": "maintenance"}
    assert [(each.services, each.message) for each in story.summary("shop").maintenance] == [(("shop",), "Upgrade")]
    run(story, 200, db=(30, 130), shop=(30, 140))
    story.restart({"db": {}, "shop": {}})
    (shop,) = story.summary("shop").services
    assert (shop.planned_downtime_seconds, shop.downtime_seconds) == (100, 10)


def test_a_failed_job_pages_once_the_service_is_back():
    story = JobStory({"db": {}, "backup": {"heartbeat": DAILY, "needs": ["db"]}})
    story.plan(900, scope={"service": "db"})
    story.run(20, down("db"))
    story.ping("fail")
    story.run(20, down("db"))
    assert (story.kinds(), story.states()["backup"]) == ([], "maintenance")
    story.run(20)
    assert [sent.incident.services for sent in story.to()] == [("backup",)]
