"""What the status page says about the real evaluator's incidents and maintenance."""

from datetime import UTC, date, datetime

import msgspec
import pytest

from cfa.api.public.days import calendar_until
from cfa.api.public.impact import affects_customers
from cfa.api.public.summary import page_content
from cfa.incidents.actions import OperatorAction
from fivenines_core.model.status_page import ServiceGroup, StatusPage
from fivenines_core.wire.incident import IncidentEvidence
from tests.cfa.detectors.checks.story import down
from tests.cfa.shell_world import incident
from tests.cfa.status_story import StatusStory, second_of
from tests.cfa.world import START

DAY = 86_400
TODAY = int(START) // DAY * DAY
EVERY_MINUTE = {"shop": {"checks": [{"url": "http://shop.example/", "every": "60s"}]}}


@pytest.fixture
def story():
    story = StatusStory({"shop": {"title": "Web shop"}, "db": {}})
    story.run(10)
    return story


def test_an_outage_has_the_same_duration_everywhere(story):
    story.run(40, down("shop"))
    assert (story.states(), story.outages()) == ({"db": "operational", "shop": "disrupted"}, [("shop", 10, None)])
    ongoing = story.summary().incidents[0]
    story.run(60)
    summary = story.summary()
    (resolved,) = summary.incidents
    assert resolved.outages[0].duration_seconds == story.stored[story.incident_id].affected[0].downtime_seconds == 40
    assert (resolved.id, resolved.state, summary.state) == (ongoing.id, "resolved", "operational")
    assert resolved.updated_at > ongoing.updated_at
    assert [(service.title, service.days[-1].state) for service in summary.services] == [
        ("db", "operational"),
        ("Web shop", "disrupted"),
    ]


@pytest.mark.slow
def test_healthy_times_in_a_flapping_incident_are_no_outage(story):
    for _ in range(3):
        story.run(20, down("shop"))
        assert (story.states()["shop"], story.summary().incidents[0].state) == ("disrupted", "ongoing")
        story.run(40)
        assert (story.states()["shop"], story.summary().incidents[0].state) == ("operational", "resolved")
    assert story.stored[story.incident_id].state == "open"
    assert story.outages() == [("shop", 10, 30), ("shop", 70, 90), ("shop", 130, 150)]
    (shop,) = story.summary("shop").services
    assert shop.downtime_seconds == shop.days[-1].downtime_seconds == 60


@pytest.mark.slow
def test_the_outages_of_a_partial_failure_add_up_to_its_downtime(story):
    story.run(120, lambda probe: probe.service == "shop" and probe.second % 2 == 0)
    story.run(120)
    summary = story.summary("shop")
    (outage,) = summary.incidents[0].outages
    assert summary.services[0].downtime_seconds == outage.downtime_seconds < outage.duration_seconds


@pytest.mark.slow
def test_a_failing_minority_of_locations_changes_neither_the_state_nor_the_day():
    story = StatusStory({"shop": {}}, locations=("az1", "az2", "az3"))
    story.run(150, lambda probe: probe.location == "az3")
    story.counts = {"shop": {TODAY: (300, 150)}}
    (shop,) = story.summary().services
    assert [stored.severity for stored in story.stored.values()] == ["ticket"]
    assert (shop.state, shop.days[-1].state, shop.uptime) == ("operational", "operational", 1)
    assert shop.days[-1].availability == pytest.approx(2 / 3)


@pytest.mark.parametrize(("exclude", "seconds"), [(True, (20, 30)), (False, (50, 0))])
def test_only_an_excluded_window_reduces_downtime(story, exclude, seconds):
    story.plan(30, scope={"service": "db,sh*"}, repeat="daily", exclude=exclude)
    story.run(50, down("shop"))
    story.run(30)
    (shop,) = story.summary("shop").services
    assert (shop.downtime_seconds, shop.planned_downtime_seconds) == seconds


def test_a_notice_names_only_published_services(story):
    for text, services in (("all", ()), ("both", ("db", "shop")), ("private", ("db",))):
        story.act("notice", text, text=text, services=services)
    assert [(each.text, each.services) for each in story.summary("shop").notices] == [("both", ("shop",)), ("all", ())]
    story.act("end_notice", "both")
    story.second += 8 * DAY
    assert [each.text for each in story.summary().notices] == ["private", "all"]


@pytest.mark.slow
def test_services_that_fail_together_show_their_own_times(story):
    story.run(3, down("db"))
    story.run(40, down("db", "shop"))
    story.run(60, down("db"))
    assert story.outages() == [("db", 10, None), ("shop", 13, 53)]
    assert [entry.state for entry in story.summary("shop").incidents] == ["resolved"]
    story.run(60)
    assert len(story.summary().incidents) == 1
    assert story.outages() == [("db", 10, 113), ("shop", 13, 53)]


@pytest.mark.slow
def test_maintenance_covers_one_of_two_outages_that_a_service_has_in_one_incident():
    story = StatusStory({"shop": {"needs": "db"}, "db": {}})
    story.run(20, down("db", "shop"))
    story.run(20, down("db"))
    story.run(20, down("db", "shop"))
    story.maintain("shop", 600)
    story.run(20, down("db", "shop"))
    assert story.outages() == [("db", 0, None), ("shop", 0, 20), ("shop", 40, 60)]


def test_a_blip_is_no_disruption(story):
    story.run(1, down("shop"))
    story.run(30)
    assert (story.summary().incidents, story.summary().state) == ((), "operational")


def test_no_data_is_never_operational(story):
    assert [(service.name, service.state) for service in story.summary("gone").services] == [("gone", "no_data")]
    story.run(20, down("db"))
    story.second += 60
    assert story.states() == {"db": "no_data", "shop": "no_data"}
    assert StatusStory({"shop": {}}).summary().state == "no_data"


def test_an_expiring_certificate_affects_no_customer():
    assert not affects_customers(incident(severity="ticket", operations=(), evidence=IncidentEvidence()))


def test_availability_gives_its_start_date_in_the_time_zone():
    story = StatusStory({"shop": {}}, time_zone="Asia/Tokyo")
    story.run(5)
    (shop,) = story.summary().services
    assert (shop.watched_since, shop.days[-1].date) == (date(2025, 11, 25), date(2025, 11, 25))


def test_days_follow_the_clock_changes():
    calendar = calendar_until(START, "Europe/Berlin")
    assert [(len(run), run.step) for run in calendar.ranges()] == [(60, DAY), (2, 45_000), (29, DAY)]
    assert datetime.fromtimestamp(calendar.midnights[-1], UTC) == datetime(2025, 11, 24, 23, tzinfo=UTC)


@pytest.mark.slow
@pytest.mark.parametrize("is_removed", [False, True])
def test_planned_work_is_never_a_disruption(story, is_removed):
    window = story.plan(120)
    story.run(40, down("shop"))
    assert (story.states()["shop"], story.outages()) == ("maintenance", [])
    story.run(30)
    if is_removed:
        story.act("expire", window)
    story.run(60)
    story.second += 2 * DAY
    story.run(30)
    story.counts = {"shop": {TODAY: (100, 40)}}
    (shop,) = story.summary("shop").services
    assert not story.evaluator.triage.mutes
    assert (story.outages(), shop.state, shop.days[-3].state) == ([], "operational", "maintenance")


@pytest.mark.slow
def test_the_part_that_outlasts_the_window_is_a_disruption(story):
    story.plan(30)
    story.run(50, down("shop"))
    assert (story.states()["shop"], story.outages()) == ("disrupted", [("shop", 40, None)])
    story.run(60)
    assert story.outages() == [("shop", 40, 60)]
    assert story.summary("shop").services[0].days[-1].state == "disrupted"


def test_a_window_does_not_hide_the_outage_before_it(story):
    story.run(30, down("shop"))
    story.plan(600)
    story.run(30, down("shop"))
    assert (story.states()["shop"], story.outages()) == ("maintenance", [("shop", 10, 40)])
    assert story.summary().incidents[0].state == "ongoing", "it has not recovered"


def test_planned_work_does_not_reopen_a_disruption(story):
    story.run(20, down("shop"))
    story.run(40)
    story.plan(600)
    story.run(20, down("shop"))
    assert (story.states()["shop"], story.summary().incidents[0].state) == ("maintenance", "resolved")


def test_a_window_added_a_moment_late_leaves_no_disruption():
    story = StatusStory({"shop": {"page_after": "30s"}})
    story.run(10, down("shop"))
    story.plan(600)
    story.run(60, down("shop"))
    assert (len(story.stored), story.outages()) == (1, [])


@pytest.mark.slow
def test_waiting_for_the_next_probe_after_a_window_is_no_disruption():
    story = StatusStory(EVERY_MINUTE)
    story.plan(310)
    story.run(305, down("shop"), step=5)
    for _ in range(60):
        story.run(5, step=5)
        assert story.outages() == []
        assert story.states()["shop"] in ("maintenance", "operational")
    assert [stored.state for stored in story.stored.values()] == ["closed"]


def test_a_window_may_list_several_services(story):
    story.plan(600, scope={"service": "db,shop"})
    story.run(30, down("db", "shop"))
    assert (story.states(), story.outages()) == ({"db": "maintenance", "shop": "maintenance"}, [])
    assert len(story.summary().maintenance) == 1


def test_a_silence_is_not_maintenance(story):
    story.plan(600, kind="silence")
    story.run(30, down("shop"))
    assert (story.states()["shop"], story.outages()) == ("disrupted", [("shop", 10, None)])
    assert story.summary().maintenance == ()


@pytest.mark.slow
def test_work_on_a_part_covers_that_part_until_the_failure_spreads():
    checks = [{"name": name, "url": f"http://shop.example/{name}"} for name in ("cart", "home")]
    story = StatusStory({"shop": {"checks": checks}})
    cart, _ = story.config.cfa.inventory.services["shop"].checks
    story.run(10)
    story.plan(600, scope={"service": "shop", "endpoint": cart})
    story.run(30, lambda probe: probe.check == cart)
    assert (story.states()["shop"], story.outages()) == ("maintenance", [])
    story.run(30, down("shop"))
    ((_, start, end),) = story.outages()
    assert (story.states()["shop"], 40 <= start < 50, end) == ("disrupted", True, None)
    story.run(30, lambda probe: probe.check == cart)
    story.run(60)
    assert story.outages()[0][1] == start


@pytest.mark.slow
def test_a_repeating_window_announces_its_next_time_and_covers_each(story):
    name = story.plan(120, after=60, repeat="daily", time_zone="UTC", public_message="Nightly backup")

    def announced():
        return [(window.state, second_of(window.starts_at)) for window in story.summary().maintenance]

    first = story.summary().maintenance[0]
    assert (announced(), first.message, first.services) == ([("scheduled", 70)], "Nightly backup", ("shop",))
    for day in range(2):
        story.second = day * DAY + 60
        story.run(20)
        story.run(30, down("shop"))
        assert announced()[0] == ("in_progress", day * DAY + 70)
        story.run(100)
        assert announced() == [("scheduled", (day + 1) * DAY + 70), ("completed", day * DAY + 70)]
        assert (story.summary().maintenance[1].id == first.id) == (day == 0)
    story.act("expire", name)
    assert (announced(), story.outages()) == ([("cancelled", 2 * DAY + 70)], [])


def test_a_repeating_window_does_not_reach_back_before_it_was_added(story):
    story.run(30, down("shop"))
    story.run(100)
    story.plan(135, after=-140, repeat="daily", time_zone="UTC")
    assert story.outages() == [("shop", 10, 40)]


def test_updates_are_newest_first_survive_a_restart_and_can_be_retracted(story):
    story.run(20, down("shop"))
    for text in ("Investigating", "Wrong window"):
        story.act("publish", story.incident_id, text=text)
    story.act("retract", story.incident_id)
    story.restart()
    story.run(60)
    before = story.summary().incidents[0].updated_at
    story.act("note", story.incident_id, text="private")
    assert story.summary().incidents[0].updated_at == before
    story.act("publish", story.incident_id, text="Fixed")
    (entry,) = story.summary().incidents
    assert ([update.text for update in entry.updates], entry.updated_at > before) == (["Fixed", "Investigating"], True)
    assert story.kinds() == ["trigger", "resolve"]


def test_an_update_on_planned_work_is_listed_without_an_outage(story):
    story.plan(600)
    story.run(20, down("shop"))
    story.act("publish", story.incident_id, text="Half way")
    (entry,) = story.summary().incidents
    assert (entry.state, entry.outages, entry.updates[0].text) == ("ongoing", (), "Half way")


@pytest.mark.parametrize(("kind", "text"), [("publish", " "), ("publish", "x" * 2001), ("retract", "")])
def test_bad_updates_are_rejected(story, kind, text):
    story.run(20, down("shop"))
    action = OperatorAction(kind=kind, by="ada", object_id=story.incident_id, text=text)
    assert story.evaluator.check_action(action, START + story.second).reason == "bad_value"


def test_nothing_private_is_in_the_summary():
    story = StatusStory({"shop": {"owner": "team-x", "runbook": "https://wiki.example/x"}, "vault": {}})
    story.run(20, down("shop", "vault"))
    story.act("note", story.incident_id, text="disk full")
    story.act("acknowledge", story.incident_id, text="my fault")
    story.act("publish", story.incident_id, text="We are on it")
    story.plan(60, after=600, scope={"service": "*"}, comment="swap disks")
    story.plan(60, after=600, scope={"service": "vault"}, public_message="Key rotation")
    story.plan(60, after=600, scope={"zone": "az1"})
    summary = story.summary("shop")
    text = msgspec.json.encode(summary).decode()
    private = ("vault", "disk", "fault", '"ada', "az1", "example", "team-x", "HTTP", "rotation", story.incident_id)
    assert [word for word in private if word in text] == []
    assert "We are on it" in text
    assert [window.services for window in summary.maintenance] == [("shop",), ()]


@pytest.mark.parametrize(("target", "state"), [(0.999, "degraded"), (0.9, "operational")])
def test_a_page_with_a_target_judges_by_it(story, target, state):
    story.run(2, down("shop"))
    story.run(30)
    page = StatusPage(groups=(ServiceGroup("", ("shop",)),), target=target)
    summary = page_content(page, story.situation(), {}).summary
    (shop,) = summary.services
    assert (summary.target, shop.days[-1].state) == (target, state)
    assert shop.uptime_meets_objective == shop.meets_objective == (state == "operational")
