"""In a grouped incident, each destination is notified of its own services and paged when necessary."""

import pytest

from tests.cfa.detectors.checks.story import Story, down, team
from tests.cfa.world import START

EVERY_MINUTE = {"every": "1m"}
OPS = {"webhook": "http://ops.test/"}
PAGER = {"pagerduty": {"routing_key": "k" * 32, "url": "http://pager.test/"}}


def test_one_teams_resolve_does_not_wait_for_anothers_service():
    story = Story({name: EVERY_MINUTE | team(name) for name in ("blog", "shop")})
    story.run(180, down("blog", "shop"), step=10)
    story.run(420, down("shop"), step=10)
    story.run(120, step=10)
    assert len({sent.incident.id for sent in story.sent}) == 1
    assert story.messages("blog-webhook") == [("trigger", 60), ("resolve", 190)]
    assert story.messages("shop-webhook") == [("trigger", 60), ("resolve", 610)]
    assert story.kinds() == ["trigger", "update", "resolve"]
    for name, other, minutes in (("blog", "shop", 3), ("shop", "blog", 10)):
        page, end = story.to(f"{name}-webhook")
        assert (page.incident.services, end.incident.services, end.incident.state) == ((name,), (name,), "closed")
        assert other not in story.text(page) + story.text(end)
        assert (page.incident.evidence.failures, end.incident.evidence.failures) == (2, minutes)
        assert f"after {minutes} min" in story.text(end)


@pytest.mark.slow
def test_a_pending_service_that_is_silenced_does_not_page_its_team():
    story = Story({"blog": team("blog"), "shop": {"page_after": "2m", **team("shop")}})
    story.run(30, down("blog", "shop"))
    assert [each.state for each in story.to()[0].incident.affected] == ["failing", "pending"]
    story.maintain("shop", 600)
    story.run(300, down("blog", "shop"), step=5)
    story.run(30)
    assert (story.kinds("blog-webhook"), story.kinds("shop-webhook")) == (["trigger", "resolve"], [])


def with_follower(**settings):
    """Return a story in which shop has been failing behind the page for db. Only ops gets the messages of both."""
    story = Story({"db": EVERY_MINUTE, "shop": EVERY_MINUTE | {"needs": "db"} | settings}, notify=[OPS, PAGER])
    story.run(300, down("db"), step=10)
    story.run(300, down("db", "shop"), step=10)
    return story


def test_a_follower_that_recovers_with_its_cause_is_only_an_update():
    story = with_follower()
    story.run(180, step=10)
    assert story.news("webhook") == [("trigger", "down", 60), ("update", "follows", 360), ("resolve", "recovered", 610)]
    assert story.pager_events("pagerduty") == [("trigger", 60), ("update", 360), ("resolve", 610)]


def test_a_follower_that_outlasts_its_cause_pages_those_who_had_only_an_update():
    story = with_follower(**team("shop"))
    story.run(300, down("shop"), step=10)
    pages = {
        name: [news[1:] for news in story.news(name) if news[0] == "trigger"] for name in ("webhook", "shop-webhook")
    }
    assert pages == {"webhook": [("down", 60), ("outlasted_cause", 660)], "shop-webhook": [("down", 360)]}
    assert story.to("pagerduty")[-1].events == (("trigger", ".page-2"), ("resolve", ""))


def acknowledged_while_shop_is_pending():
    """Return a story in which blog's page was acknowledged at 30 s, and shop became due at 120 s."""
    services = {"blog": {"remind": "5m"}, "shop": {"page_after": "2m", "remind": "5m", **team("shop")}}
    story = Story(services, notify=[OPS, PAGER])
    story.run(30, down("blog", "shop"))
    story.act("acknowledge", story.sent[0].incident.id)
    story.run(420, down("blog", "shop"), step=5)
    return story


@pytest.mark.slow
def test_an_acknowledgement_covers_only_what_had_paged():
    story = acknowledged_while_shop_is_pending()
    (incident,) = story.evaluator.incidents()
    assert {alert.service: alert.acknowledged_by for alert in incident.alerts} == {"blog": "ada", "shop": None}
    assert incident.acknowledged_by is None
    assert story.news("shop-webhook") == [("trigger", "down", 120), ("update", "reminder", 420)]


@pytest.mark.slow
def test_a_pager_is_acknowledged_only_once_all_of_its_alerts_are():
    """An update acknowledges the pager's alert if its incident is acknowledged."""
    story = acknowledged_while_shop_is_pending()
    story.act("acknowledge", story.sent[0].incident.id)
    assert story.pager_events("pagerduty") == [("trigger", 3), ("update", 30), ("update", 120), ("update", 450)]
    assert [sent.incident.acknowledged_by for sent in story.to("pagerduty")] == [None, "ada", None, "ada"]


@pytest.mark.slow
def test_a_return_wakes_a_pager_at_once_and_again_for_each_further_one_that_lasts():
    story = Story({"shop": {}}, notify=[OPS, PAGER])
    for seconds, failing in ((10, 1), (90, 0), (150, 1), (50, 0), (20, 1), (80, 0), (150, 1), (620, 0)):
        story.run(seconds, down("shop") if failing else down())
    assert story.news("webhook") == [
        ("trigger", "down", 3),
        ("resolve", "recovered", 20),
        ("update", "returned", 103),
        ("trigger", "stays_down", 220),
        ("trigger", "stays_down", 520),
        ("resolve", "recovered", 1150),
    ]
    assert story.pager_events("pagerduty") == [
        ("trigger", 3),
        ("resolve", 20),
        ("trigger", 103),
        ("trigger", 220),
        ("trigger", 520),
        ("resolve", 1150),
        ("resolve", 1150),
    ]


@pytest.mark.slow
@pytest.mark.parametrize("is_acknowledged", [False, True])
def test_a_renamed_service_keeps_its_record(is_acknowledged):
    front = {"checks": [{"url": "http://example.org/", "name": "front"}]}
    story = Story({"blog": {}, "shop": front}, notify=[OPS, PAGER])
    story.run(20, down("blog", "shop"))
    if is_acknowledged:
        story.act("acknowledge", story.sent[0].incident.id)
    before = story.kinds("webhook")
    story.restart({"blog": {}, "market": front | {"was": "shop"}}, notify=[OPS, PAGER])
    story.run(70, down("blog", "market"))
    story.run(15)
    assert story.kinds("webhook") == [*before, "resolve"]
    page, *_, end = story.to("pagerduty")
    assert (end.events, end.labels) == ((("resolve", ""),), page.labels)
    assert end.incident.services == ("blog", "market")


@pytest.mark.slow
def test_twenty_services_that_return_together_are_one_alert_in_a_pager_and_one_page():
    phases = {f"app-{number}": 3 * number for number in range(20)}
    story = Story(dict.fromkeys(phases, EVERY_MINUTE), notify=[OPS, PAGER])
    story.address_of, story.phases = lambda _: "10.0.0.1", phases
    story.run(900, lambda probe: 70 <= probe.second < 250 or probe.second >= 490, step=3)
    assert [kind for kind in story.kinds("webhook") if kind != "update"] == ["trigger", "resolve", "trigger"]
    actions = [action for action, _ in story.pager_events("pagerduty") if action != "update"]
    assert actions == ["trigger", "resolve", "trigger", "trigger"]  # the later returns wake it once more


@pytest.mark.slow
def test_an_all_clear_leaves_out_a_service_that_is_down_in_another_incident():
    story = Story({"blog": EVERY_MINUTE, "shop": EVERY_MINUTE})
    story.run(180, down("blog", "shop"), step=10)
    story.run(2400, down("shop"), step=10)  # for so long that blog's next outage is no return
    story.run(180, down("blog", "shop"), step=10)
    story.run(180, down("blog"), step=10)
    assert len({sent.incident.id for sent in story.sent}) == 2
    assert [sent.incident.services for sent in story.sent if sent.notify == "resolve"] == [("shop",)]


def test_a_removed_service_is_neither_reported_as_recovered_nor_sent_to_another_team():
    teams = {name: team("red" if name != "wiki" else "green") for name in ("blog", "shop", "wiki")}
    story = Story(teams)
    story.run(20, down("blog", "shop"))
    del teams["shop"]
    story.restart(teams, cfa={"removed": dict.fromkeys(("service=shop", "endpoint=shop"), START + story.second)})
    story.run(20, down("blog"))
    story.run(20)
    page, update, end = story.to("blog-webhook")
    assert (page.notify, story.kinds("wiki-webhook")) == ("trigger", [])
    assert "shop  no longer monitored" in story.text(update)
    assert story.text(end).startswith("RESOLVED blog: back after")


@pytest.mark.slow
def test_a_shared_page_escalates_once():
    manager = {"destinations": [{"kind": "webhook", "name": "manager", "url": "http://manager.test/"}]}
    services = {"blog": team("blog"), "shop": {"page_after": "6s", **team("shop")}}
    story = Story(services, cfa=manager | {"escalations": [{"after_seconds": 60, "to": ["manager"]}]})
    story.run(90, down("blog", "shop"))
    assert story.messages("manager") == [("trigger", 63), ("update", 66)]


def test_a_new_address_under_an_old_name_gets_the_open_page():
    story = Story({"shop": {}}, notify=[OPS])
    story.run(10, down("shop"))
    story.restart({"shop": {}}, notify=[{"webhook": "http://night-shift.test/"}])
    story.run(10, down("shop"))
    assert story.messages("webhook") == [("trigger", 3), ("trigger", 10)]


def test_a_secret_file_that_moves_with_its_folder_is_the_same_destination():
    story = Story({"shop": {}}, notify=[{"slack": "/old/secrets/slack"}])
    story.run(10, down("shop"))
    story.restart({"shop": {}}, notify=[{"slack": "/new/secrets/slack"}])
    story.run(10, down("shop"))
    assert story.kinds("slack") == ["trigger"]


@pytest.mark.slow
def test_an_acknowledged_return_does_not_wake_a_pager_again_when_it_lasts():
    story = Story({"shop": {}}, notify=[PAGER])
    for seconds, failing in ((10, ["shop"]), (30, []), (10, ["shop"])):
        story.run(seconds, down(*failing))
    story.act("acknowledge", story.sent[-1].incident.id)
    story.run(130, down("shop"))
    actions = [action for action, _ in story.pager_events("pagerduty")]
    assert actions == ["trigger", "resolve", "trigger", "update"]


@pytest.mark.slow
@pytest.mark.parametrize(("moves_at", "kind"), [(0, "update"), (15, "trigger"), (35, "trigger")])
def test_an_acknowledgement_covers_only_the_services_that_paged_that_destination(moves_at, kind):
    """Shop is pending when blog's page is acknowledged, and pages at 30 s."""
    story = Story({"blog": team("blog"), "shop": {"page_after": "30s", **team("shop")}})
    for second in range(40):
        if second == 10:
            story.act("acknowledge", story.sent[0].incident.id, services=("blog",))
        if second == moves_at:
            story.restart({"blog": team("blog"), "shop": {"page_after": "30s", **team("blog")}})
        story.run(1, down("blog", "shop"))
    assert story.kinds("blog-webhook") == ["trigger", "update", kind]


def test_a_service_that_moves_to_a_pager_opens_a_new_alert():
    story = Story({"blog": {"notify": PAGER}, "shop": team("shop")})
    story.run(30, down("blog", "shop"))
    story.restart({"blog": {"notify": PAGER}, "shop": {"notify": PAGER}})
    story.run(5, down("blog", "shop"))
    assert [sent.events for sent in story.to("blog-pagerduty")] == [(("trigger", ""),), (("trigger", ".page-2"),)]
