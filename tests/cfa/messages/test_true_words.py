"""The times and states in messages are those of the outages, and not of the alerts or incidents that outlast them."""

from tests.cfa.detectors.checks.story import Story, down, team
from tests.cfa.services.board_support import rows
from tests.cfa.world import START


def flapping_shop():
    """The shop is down until 16:00:10, from 16:00:40 to 16:00:50, and from 16:01:20 on."""
    story = Story({"shop": {}})
    for _ in range(2):
        story.run(10, down("shop"))
        story.run(30)
    story.run(130, down("shop"))
    return story


def test_a_return_is_dated_from_its_own_start():
    story = flapping_shop()
    assert "Down again since 16:01:20 UTC (2 min" in story.text(story.to()[-1])
    assert int(rows(story.evaluator)["shop"]["since"] - START) == 80


def test_the_all_clear_of_a_flapping_service_gives_its_last_outage():
    story = flapping_shop()
    story.run(620)
    text = story.text(story.to()[-1])
    assert text.startswith("RESOLVED shop: back after 2 min 10 s")
    assert "It was last down from 16:01:20 UTC to 16:03:30 UTC." in text


def test_a_service_is_healthy_since_its_own_recovery():
    story = Story({"db": {}, "shop": {}})
    story.run(20, down("db", "shop"))
    story.run(60, down("shop"))
    story.run(20)
    assert [rows(story.evaluator)[name]["since"] - START for name in ("db", "shop")] == [20, 80]


def test_a_chronic_failure_is_over_once_ten_failures_have_not_come():
    story = Story({"shop": {}})
    story.run(1200, lambda probe: probe.second % 30 == 0)
    assert story.sent[-1].incident.reason == "chronic_failures"
    story.run(200)
    assert rows(story.evaluator)["shop"]["state"] == "failing"
    story.run(200)
    assert rows(story.evaluator)["shop"]["state"] == "ok"
    story.run(40, lambda probe: probe.second % 30 == 0)
    assert rows(story.evaluator)["shop"]["state"] == "failing"


def test_a_service_that_has_recovered_is_no_longer_called_failing():
    story = Story({"blog": {}, "shop": {}})
    story.address_of = lambda _: "10.0.0.1"
    story.run(30, down("shop"))
    story.run(10, down("shop", "blog"))
    page = story.to()[-1]
    story.run(30, down("blog"))
    story.act("acknowledge", page.incident.id)
    assert "Already failing: shop" in story.text(page)
    assert "Already failing" not in story.text(story.to()[-1])


def test_everybody_who_was_told_of_the_database_learns_who_has_it():
    story = Story({"db": team("platform"), "pay": {"needs": "db", **team("payments")}})
    story.run(20, down("db", "pay"))
    story.act("acknowledge", story.sent[0].incident.id, services=("db",))
    story.restart()
    story.run(20, down("db", "pay"))
    for destination in ("log", "pay-webhook"):
        _page, update = story.to(destination)
        assert "db: acknowledged by ada." in story.text(update)
