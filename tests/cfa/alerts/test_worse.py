"""A page or an acknowledgement covers only what its reader could know."""

import pytest

from tests.cfa.detectors.checks.story import AddressStory, Story, down, team
from tests.cfa.world import START

PAGER = {"pagerduty": {"routing_key": "a" * 32}}
THREE_CHECKS = {"checks": [{"name": name, "url": f"http://shop.example/{name}"} for name in ("sitemap", "cart", "pay")]}


def failing(*checks):
    return lambda probe: probe.check in checks


def pages(story, destination="log"):
    return [(reason, second) for kind, reason, second in story.news(destination) if kind == "trigger"]


def acknowledge(story):
    story.act("acknowledge", story.sent[0].incident.id)


def with_failing_sitemap():
    story = Story({"shop": THREE_CHECKS | {"remind": "off"}}, notify=[PAGER])
    story.run(30, failing("sitemap"))
    return story


@pytest.mark.slow
def test_an_acknowledged_alert_pages_at_once_and_loses_its_acknowledgement():
    story = with_failing_sitemap()
    acknowledge(story)
    story.run(200, failing("sitemap", "pay"))
    assert pages(story) == [("down", 3), ("worse", 33)]
    page = next(sent for sent in story.to("pagerduty") if sent.reason == "worse")
    assert page.events == (("trigger", ".page-2"),)
    assert page.incident.acknowledged_at is None
    assert "This has got worse since the last page." in story.text(page)


@pytest.mark.slow
def test_both_keys_stay_open_until_the_service_recovers():
    story = with_failing_sitemap()
    acknowledge(story)
    story.run(30, failing("sitemap", "pay"))
    acknowledge(story)
    assert story.to("pagerduty")[-1].events == (("update", ""), ("update", ".page-2"))
    story.restart()
    story.run(30)
    assert story.to("pagerduty")[-1].events == (("resolve", ""), ("resolve", ".page-2"))


@pytest.mark.slow
@pytest.mark.parametrize("restarts", [False, True])
def test_an_unacknowledged_alert_gets_an_update_and_a_page_two_minutes_after_the_first(restarts):
    story = with_failing_sitemap()
    story.run(20, failing("sitemap", "pay"))
    if restarts:
        story.restart()
    story.run(200, failing("sitemap", "pay"))
    assert story.news() == [("trigger", "down", 3), ("update", "worse", 33), ("trigger", "worse", 123)]


@pytest.mark.slow
def test_an_acknowledgement_after_the_update_prevents_the_page():
    story = with_failing_sitemap()
    story.run(20, failing("sitemap", "pay"))
    acknowledge(story)
    story.run(200, failing("sitemap", "pay"))
    assert pages(story) == [("down", 3)]


@pytest.mark.slow
def test_a_check_that_works_again_before_the_two_minutes_are_over_does_not_page():
    story = with_failing_sitemap()
    story.run(20, failing("sitemap", "pay"))
    story.run(200, failing("sitemap"))
    assert pages(story) == [("down", 3)]


@pytest.mark.slow
@pytest.mark.parametrize(("healthy_seconds", "count"), [(700, 2), (1850, 3)])
def test_a_short_return_of_a_check_makes_it_worse_only_after_half_an_hour(healthy_seconds, count):
    story = with_failing_sitemap()
    for _ in range(2):
        acknowledge(story)
        story.run(20, failing("sitemap", "pay"))
        story.run(healthy_seconds, failing("sitemap"))
    assert len(pages(story)) == count


@pytest.mark.slow
def test_a_database_and_five_dependants_with_slow_checks_are_one_page():
    def dependant(name):
        checks = [{"url": f"http://{name}.example/{every}", "every": f"{every}s"} for every in (5, 30, 60)]
        return {"checks": checks, "needs": "db"}

    story = Story({"db": {}} | {f"app-{number}": dependant(f"app-{number}") for number in range(5)}, notify=[PAGER])
    story.run(61)
    story.run(8, lambda _: True)
    acknowledge(story)
    story.run(400, lambda _: True)
    assert [action for action, _ in story.pager_events("pagerduty")].count("trigger") == 1


def test_one_acknowledged_address_does_not_hide_all_three():
    story = AddressStory(3)
    story.fail(30, [0])
    acknowledge(story)
    story.fail(30, [0, 1])
    story.fail(30, [0, 1, 2])
    assert pages(story) == [("down", 3), ("worse", 63)]


@pytest.mark.slow
def test_a_rolling_restart_of_ten_addresses_is_one_page():
    story = AddressStory(10)
    story.fail(20, [0])
    acknowledge(story)
    for number in range(1, 10):
        story.fail(20, [number])
    assert pages(story) == [("down", 3)]


@pytest.mark.slow
@pytest.mark.parametrize(("addresses", "is_explained"), [([0], False), ([0, 1], True), ([0, 1, 2], True)])
def test_a_needed_service_explains_a_failure_only_if_half_of_its_requests_fail(addresses, is_explained):
    story = AddressStory(3, shop={"needs": "db"})
    story.fail(60, addresses)
    story.fail(20, addresses, down("shop"))
    assert story.news()[-1] == (("update", "follows", 63) if is_explained else ("trigger", "down", 63))


@pytest.mark.slow
def test_a_follower_pages_once_its_cause_has_narrowed_to_one_address():
    story = AddressStory(3, shop={"needs": "db"})
    story.fail(60, [0, 1, 2])
    story.fail(60, [0, 1, 2], down("shop"))
    story.fail(60, [0], down("shop"))
    assert [reason for reason, _ in pages(story)] == ["down", "outlasted_cause"]


@pytest.mark.slow
@pytest.mark.parametrize(("seconds_later", "kind"), [(280, "update"), (320, "trigger")])
def test_a_needed_service_explains_only_a_failure_that_begins_within_five_minutes(seconds_later, kind):
    story = Story({"db": {}, "shop": {"needs": "db"}})
    story.run(seconds_later, down("db"))
    story.run(20, down("db", "shop"))
    assert story.kinds() == ["trigger", kind]


@pytest.mark.slow
def test_the_end_of_an_overrun_window_is_one_page_for_the_database():
    apps = {f"app-{number}": {"needs": "db"} for number in range(5)}
    story = Story({"db": {"every": "10s"}, **apps}, notify=[PAGER])
    story.maintain("db", 42)
    story.run(90, lambda _: True)
    (page,) = story.to("pagerduty")
    assert page.events == (("trigger", ""),)
    assert story.text(page).startswith("PAGE db: HTTP 500; 5 services fail with it")


@pytest.mark.slow
def test_a_return_does_not_join_an_incident_only_because_they_once_failed_together():
    story = Story({"pay": {}, "shop": {}})
    story.address_of = lambda _: "10.0.0.1"
    story.run(20, down("pay", "shop"))
    story.run(30)
    story.run(30, down("pay"))
    story.run(30, down("pay", "shop"))
    open_incidents = [incident for incident in story.evaluator.incidents() if incident.state == "open"]
    assert sorted(incident.services for incident in open_incidents) == [("pay",), ("shop",)]


@pytest.mark.slow
def test_a_service_keeps_its_own_page_open_while_it_follows_a_cause_and_outlasts_it():
    story = Story({"db": {}, "shop": THREE_CHECKS | {"needs": "db"}}, notify=[PAGER])
    story.run(30, failing("sitemap"))
    acknowledge(story)
    story.run(20, failing("sitemap", "db"))
    story.run(20, failing("sitemap", "db", "pay"))
    assert story.news()[-1][:2] == ("update", "follows")
    story.run(60, failing("sitemap", "pay"))
    about_shop = [sent for sent in story.to("pagerduty") if sent.incident.services == ("shop",)]
    assert about_shop[-1].events == (("trigger", ".page-2"),)
    assert about_shop[-1].held == ("", ".page-2")


ALERTMANAGER = {"alertmanager": "http://alertmanager.test/"}


def causes_in_alertmanager(story):
    entries = [entry for told in story.to("alertmanager")[-1].told for entry in told.entries]
    return {entry.service: entry.labels.get("caused_by") for entry in entries}


def test_a_service_that_pages_just_before_its_cause_is_labelled_with_it():
    story = Story({"db": {"page_after": "5s"}, "shop": {"needs": "db"}}, notify=[ALERTMANAGER])
    story.run(20, down("db", "shop"))
    assert causes_in_alertmanager(story) == {"db": None, "shop": "db"}


@pytest.mark.slow
def test_a_cause_that_is_only_being_watched_neither_inhibits_nor_heads_a_page():
    story = Story({"db": {}, "shop": {"needs": "db"}}, notify=[ALERTMANAGER])
    story.run(20, down("db", "shop"))
    story.run(30)
    story.run(10, down("db", "shop"))
    story.run(130, down("shop"))
    assert set(causes_in_alertmanager(story).values()) == {None}
    assert story.text(story.to()[-1]).startswith("PAGE shop: HTTP 500")


@pytest.mark.slow
def test_a_pending_follower_pages_if_its_cause_narrows_before_it_fires():
    story = AddressStory(3, blog={"needs": "db"}, shop={"needs": "db", "page_after": "30s"})
    story.fail(60, [0, 1, 2])
    story.fail(10, [0, 1, 2], down("blog", "shop"))
    story.fail(60, [0], down("shop"))
    assert pages(story) == [("down", 3), ("down", 90)]


@pytest.mark.slow
def test_another_team_gets_one_page_for_the_dependants_that_may_have_been_down_by_then():
    apps = {name: {"needs": "db", "every": "60s", "team": "apps"} for name in ("blog", "wiki")}
    apps["shop"] = {"needs": "db", "team": "apps"}
    story = Story({"db": team("platform"), **apps}, teams={"apps": team("apps")})
    story.phases = {"blog": 30, "wiki": 30}
    story.run(60, down("db", "shop", "blog"))
    story.run(120, down("db", "shop", "blog", "wiki"))
    assert story.news("team-apps-webhook") == [
        ("trigger", "down", 3),
        ("update", "joined", 90),
        ("trigger", "down", 150),
    ]


@pytest.mark.slow
def test_a_restart_does_not_renew_the_five_minutes_in_which_a_needed_service_explains_a_failure():
    story = Story({"db": {}, "shop": {"needs": "db"}})
    story.run(400, down("db"))
    story.second += 60
    story.restart()
    story.run(30, down("db"))
    story.run(10, down("db", "shop"))
    assert pages(story) == [("down", 3), ("down", 493)]


@pytest.mark.slow
@pytest.mark.parametrize("seconds_later", [0, 30])
@pytest.mark.parametrize("is_acknowledged", [False, True])
def test_a_team_that_has_waited_for_anothers_database_is_woken_if_that_was_not_all(seconds_later, is_acknowledged):
    story = Story({"db": team("platform"), "shop": {"needs": "db", "notify": PAGER}})
    story.run(seconds_later, down("db"))
    story.run(30, down("db", "shop"))
    if is_acknowledged:
        story.act("acknowledge", story.sent[0].incident.id, services=("shop",))
    story.run(60, down("shop"))
    is_woken = is_acknowledged or seconds_later > 0
    assert story.to("shop-pagerduty")[-1].held == (("", ".page-2") if is_woken else ("",))


@pytest.mark.slow
def test_whoever_has_taken_both_the_database_and_the_shop_is_not_paged_again():
    story = Story({"db": {}, "shop": {"needs": "db"}})
    story.run(30, down("db", "shop"))
    acknowledge(story)
    story.run(60, down("shop"))
    assert pages(story) == [("down", 3)]


def test_the_acknowledgement_of_one_return_does_not_cover_the_next():
    story = Story({"shop": {}})
    story.run(10, down("shop"))
    for _ in range(2):
        story.run(30)
        story.run(10, down("shop"))
        assert story.to()[-1].incident.acknowledged_by is None
        acknowledge(story)
    assert [reason for _, reason, _ in story.news()[2:]] == ["returned", "acknowledged"] * 2


@pytest.mark.slow
def test_a_team_that_has_waited_for_anothers_database_is_woken_during_a_return_too():
    story = Story({"db": team("platform"), "shop": {"needs": "db", **team("web")}})
    story.run(20, down("db", "shop"))
    story.run(30)
    story.run(20, down("db", "shop"))
    story.act("acknowledge", story.sent[-1].incident.id, services=("shop",))
    story.run(60, down("shop"))
    assert [reason for reason, _ in pages(story, "shop-webhook")] == ["down", "outlasted_cause"]


@pytest.mark.slow
@pytest.mark.parametrize(("given_second", "count"), [(25, 2), (50, 1)])
def test_an_acknowledgement_that_is_read_late_covers_what_was_known_when_it_was_given(given_second, count):
    story = Story({"db": team("platform"), "shop": {"needs": "db", **team("web")}})
    story.run(30, down("db", "shop"))
    story.run(25, down("shop"))
    story.act("acknowledge", story.sent[0].incident.id, services=("shop",), given_at=START + given_second)
    story.run(60, down("shop"))
    assert len(pages(story, "shop-webhook")) == count


@pytest.mark.slow
def test_the_end_of_a_chain_pages_although_its_own_team_had_the_middle():
    web = {"api": {"needs": "db", "team": "web"}, "shop": {"needs": "api", "team": "web"}}
    story = Story({"db": team("platform"), **web}, teams={"web": team("web")})
    story.run(30, down("db", "api", "shop"))
    story.act("acknowledge", story.sent[0].incident.id, services=("api", "shop"))
    story.run(60, down("shop"))
    assert [reason for reason, _ in pages(story, "team-web-webhook")] == ["down", "outlasted_cause"]


@pytest.mark.slow
def test_a_follower_has_time_to_reconnect_to_a_database_that_comes_back_zone_by_zone():
    story = AddressStory(3, shop={"needs": "db", **team("web")})
    story.fail(30, [0, 1, 2], down("shop"))
    story.act("acknowledge", story.sent[0].incident.id, services=("shop",))
    story.fail(8, [0], down("shop"))
    story.fail(30, [0])
    assert pages(story, "shop-webhook") == [("down", 3)]


@pytest.mark.slow
@pytest.mark.parametrize(("owner", "reasons"), [("web", ["down", "outlasted_cause"]), ("platform", ["down"])])
def test_one_acknowledgement_for_all_covers_an_outlasting_service_only_within_the_causes_team(owner, reasons):
    story = Story({"db": team("platform"), "shop": {"needs": "db", **team(owner)}})
    story.run(30, down("db", "shop"))
    acknowledge(story)
    story.run(60, down("shop"))
    assert [reason for reason, _ in pages(story)] == reasons


@pytest.mark.slow
def test_a_late_follower_that_outlasts_its_cause_wakes_a_pager_whose_acknowledgement_is_not_known():
    story = Story({"db": team("platform"), "shop": {"needs": "db", "notify": [PAGER, team("web")["notify"]]}})
    story.run(30, down("db"))
    story.run(30, down("db", "shop"))
    story.run(60, down("shop"))
    assert [reason for reason, _ in pages(story, "shop-pagerduty")] == ["down", "outlasted_cause"]
    assert [reason for reason, _ in pages(story, "shop-webhook")] == ["down"]
