"""The times and states in messages are those of the outages, and not of the alerts or incidents that outlast them."""

import pytest

from tests.cfa.detectors.checks.story import AddressStory, Story, down, team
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


@pytest.mark.slow
def test_a_return_is_dated_from_its_own_start():
    story = flapping_shop()
    assert "Down again since 16:01:20 UTC (2 min" in story.text(story.to()[-1])
    assert int(rows(story.evaluator)["shop"]["since"] - START) == 80


@pytest.mark.slow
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


@pytest.mark.slow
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


@pytest.mark.slow
def test_the_cost_leaves_out_the_time_in_which_fivenines_was_stopped():
    story = Story({"shop": {}})
    story.run(60, down("shop"))
    story.second += 420
    story.restart()
    story.run(30, down("shop"))
    story.run(30)
    text = story.text(story.to()[-1])
    assert text.startswith("RESOLVED shop: back after at most 8 min 30 s")
    assert "fivenines has no results for 7 min of that time." in text
    assert "Cost: down 1 min 30 s" in text
    assert rows(story.evaluator)["shop"]["downtime_seconds"] == 90


def test_a_page_says_that_earlier_blips_made_it_early():
    story = Story({"shop": {"page_after": "20s"}})
    story.run(15, down("shop"))
    story.run(120)
    story.run(30, down("shop"))
    story.act("acknowledge", story.sent[0].incident.id)
    page, update = map(story.text, story.to())
    assert "(6 s). This pages early, because blips in the last ten minutes add 14 s." in page
    assert "early" not in update


@pytest.mark.slow
def test_a_page_for_a_worse_outage_says_what_got_worse_and_when():
    story = Story(
        {"shop": {"checks": [{"name": name, "url": f"http://shop.example/{name}"} for name in ("map", "pay")]}}
    )
    story.run(300, lambda probe: probe.check == "map")
    story.act("acknowledge", story.sent[0].incident.id)
    story.run(10, down("shop"))
    expected = "GET /pay of shop has been down since 16:05:00 UTC (3 s). The first failure was at 16:00:00 UTC."
    assert expected in story.text(story.to()[-1])


@pytest.mark.slow
def test_each_update_says_first_what_has_changed():
    story = Story({"db": {}, "shop": {"needs": "db"}})
    story.run(60, down("db"))
    story.run(60, down("db", "shop"))
    story.act("acknowledge", story.sent[0].incident.id)
    story.run(60, down("db"))
    follows, acknowledged, recovered = map(story.text, story.to()[1:])
    assert "(more services fail)\nshop is failing too, with db." in follows
    assert "shop  HTTP 500 on GET /, since 16:01:00 UTC" in follows
    assert "(acknowledged)\nAcknowledged by ada." in acknowledged
    assert "(partly over)\nshop is back." in recovered
    assert "shop  recovered at 16:02:00 UTC" in recovered


@pytest.mark.slow
def test_a_chronic_page_gives_the_true_share_and_covers_it_until_it_grows():
    story = Story({"shop": {"page_after": "120s"}})
    story.run(900, lambda probe: probe.second % 10 == 0)
    (page,) = story.to()
    assert page.reason == "chronic_failures"
    assert (page.incident.evidence.failures, page.incident.evidence.attempts) == (8, 71)  # seconds 0 to 70
    story.run(400, lambda probe: probe.second % 2 == 0)
    assert story.news()[-1][:2] == ("trigger", "worse")


@pytest.mark.slow
def test_services_that_recover_seconds_apart_share_an_update():
    up_from = {"api": 60, "blog": 61, "shop": 62, "wiki": 63, "db": 999}
    story = Story({name: {} for name in up_from})
    story.run(100, lambda probe: probe.second < up_from[probe.service])
    _page, first, second = map(story.text, story.to())
    assert "api is back." in first
    assert "blog, shop and wiki are back." in second


@pytest.mark.slow
def test_a_restart_does_not_change_since_when_a_service_is_down_everywhere():
    story = AddressStory(3)
    story.fail(60, [0])
    story.fail(30, [0, 1, 2])
    story.second += 60
    story.restart()
    story.fail(30, [0, 1, 2])
    story.act("acknowledge", story.sent[0].incident.id)
    assert "db has been down everywhere since 16:01:00 UTC" in story.text(story.to()[-1])


@pytest.mark.slow
def test_a_team_that_was_told_to_start_with_the_database_learns_once_that_it_is_back():
    story = Story({"db": team("platform"), "pay": {"needs": "db", **team("payments")}})
    story.run(20, down("db", "pay"))
    story.run(30, down("pay"))
    story.restart()
    story.run(30, down("pay"))
    _page, update = story.to("pay-webhook")
    assert "pay has not recovered yet, although db is back." in story.text(update)
    assert story.kinds() == ["trigger", "update"]


def test_a_cause_that_has_narrowed_is_no_longer_blamed():
    story = AddressStory(3, shop={"needs": "db", **team("web")})
    story.fail(30, [0, 1, 2], down("shop"))
    story.fail(30, [0], down("shop"))
    page, update = map(story.text, story.to("shop-webhook"))
    assert "start with db" in page
    assert "shop is still failing, which db no longer explains." in update
    assert "start with db" not in update


def contacts(name: str) -> dict[str, str]:
    return {"owner": f"{name} team", "runbook": f"https://wiki.example/{name}"}


def test_a_shared_page_gives_the_owner_and_runbook_of_the_service_that_has_paged():
    story = Story({"blog": {"page_after": "1m", **contacts("blog")}, "shop": contacts("shop")})
    story.run(10, down("blog", "shop"))
    (page,) = map(story.text, story.to())
    assert page.startswith("PAGE blog and shop")
    assert "Owner: shop team" in page
    assert "Runbook: https://wiki.example/shop" in page


def test_a_page_gives_the_owner_and_runbook_of_its_cause_even_if_that_is_pending():
    story = Story({"db": {"page_after": "1m", **contacts("db")}, "shop": {"needs": "db", **contacts("shop")}})
    story.run(10, down("db", "shop"))
    (page,) = map(story.text, story.to())
    assert "start with db" in page
    assert "Owner: db team" in page
    assert "Runbook: https://wiki.example/db" in page
