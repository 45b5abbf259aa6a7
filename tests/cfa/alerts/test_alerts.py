"""One service's alerts: when they fire, and that only a good result, an operator or a removal ends them."""

import pytest

from cfa.messages.compose import compose
from cfa.messages.message import MessageContext
from tests.cfa.detectors.checks.story import Story, down
from tests.cfa.world import START

THREE = ("az1", "az2", "az3")
SHOP = down("shop")


def paged(settings=None, **options) -> Story:
    """Return a story in which shop has been down from second 5 to second 15, and has paged at second 8."""
    story = Story({"shop": settings or {}}, **options)
    story.run(5)
    story.run(10, SHOP)
    assert story.messages() == [("trigger", 8)]
    return story


def test_a_blip_is_on_record_and_sent_to_nobody():
    story = Story({"shop": {"page_after": "30s"}})
    story.run(5)
    story.run(5, SHOP)
    status = story.evaluator.alerts.current.status("shop", START + 10)
    assert (status.state, status.down_seconds, status.page_after_seconds) == ("pending", 4.0, 30.0)
    story.run(5)
    (blip,) = story.evaluator.incidents()
    assert (blip.severity, blip.closed_reason, blip.opened_at, blip.closed_at) == (
        "watch",
        "blip",
        START + 5.25,
        START + 10,
    )
    assert story.sent == []


def test_blips_within_ten_minutes_add_up():
    story = Story({"shop": {"page_after": "30s"}})
    for _ in range(2):
        story.run(100, step=2)
        story.run(20, SHOP)
    assert story.messages() == [("trigger", 231)]


@pytest.mark.slow
@pytest.mark.parametrize("timeout", [10, 25])
def test_blips_add_up_although_one_check_reports_them_only_at_its_timeout(timeout):
    checks = ["http://shop.example/fails", {"url": "http://shop.example/hangs", "within": "30s"}]
    story = Story({"shop": {"page_after": "30s", "checks": checks}})

    def only(check):
        return lambda probe: 10 <= probe.second % 100 < 30 if probe.check.endswith(check) else None

    for second in range(160):
        late = story.readings(second - timeout, "az1", only("hangs")) if second >= timeout else []
        story.deliver("az1", story.readings(second, "az1", only("fails")) + late)
        story.second += 1
    assert story.messages()[0] == ("trigger", 121)
    assert sum(incident.is_blip for incident in story.evaluator.incidents()) == 1


def test_a_short_outage_lengthens_the_wait_and_its_resolve_says_so():
    story = paged()
    story.run(15)
    assert "30 s" in story.sent[-1].incident.affected[0].note
    waits = [
        story.evaluator.alerts.current.status("shop", START + after).page_after_seconds
        for after in (500, 700, 31 * 86_400)
    ]
    assert waits == [3.0, 30.0, 3.0]


@pytest.mark.slow
def test_an_alert_outlasts_missing_results_and_a_pause_with_its_acknowledgement():
    story = paged()
    story.act("acknowledge", story.sent[0].incident.id)
    story.run(900, lambda _: None, step=5)
    story.second += 3_600
    story.restart()
    story.run(15, SHOP)
    (incident,) = story.evaluator.incidents()
    assert (incident.state, incident.acknowledged_by, story.kinds()) == ("open", "ada", ["trigger", "update"])
    story.run(12)
    assert story.kinds() == ["trigger", "update", "resolve"]


def test_unwatched_time_is_no_downtime():
    story = Story({"shop": {"page_after": "30s"}})
    story.run(5, SHOP)
    story.second += 300
    story.run(20, SHOP)
    assert story.sent == []


def test_a_first_failure_without_any_good_result_is_unknown():
    story = Story({"shop": {"every": "60s"}})
    story.run(5, SHOP)
    assert story.evaluator.alerts.current.status("shop", START + 5).state == "unknown"


@pytest.mark.slow
def test_a_return_is_an_update_pages_after_two_minutes_and_closes_after_ten():
    story = paged()
    story.run(45)
    story.run(130, SHOP)
    story.run(610, step=2)
    assert story.messages() == [("trigger", 8), ("resolve", 25), ("update", 63), ("trigger", 180), ("resolve", 790)]
    assert len({sent.incident.id for sent in story.sent}) == 1


@pytest.mark.slow
def test_an_unacknowledged_page_is_repeated_except_to_destinations_that_do_so_themselves():
    story = paged({"remind": "10m"}, notify=[{"alertmanager": "http://alertmanager.test"}])
    story.run(1_300, SHOP, step=4)
    assert [sent.reason for sent in story.sent if sent.destination == "log"] == ["down", "reminder", "reminder"]
    assert story.kinds("alertmanager") == ["trigger"]
    story.act("acknowledge", story.sent[0].incident.id)
    story.run(700, SHOP, step=4)
    assert story.sent[-1].reason == "acknowledged"


def test_an_incident_resolved_by_hand_pages_again_if_the_service_stays_down():
    story = paged()
    story.act("resolve", story.sent[0].incident.id)
    story.run(10, SHOP)
    assert story.messages() == [("trigger", 8), ("resolve", 15), ("trigger", 18)]
    assert story.sent[1].incident.recovery.successes == 0  # the console then says that it may still fail


def test_a_removed_service_is_closed_as_removed_and_is_not_healthy():
    story = paged()
    story.restart({"blog": {}}, cfa={"removed": {"service=shop": START + 15, "endpoint=shop": START + 15}})
    story.run(6)
    assert (story.sent[-1].notify, story.sent[-1].incident.closed_reason) == ("resolve", "no_longer_watched")
    status = story.evaluator.alerts.current.status("shop", START + 21)
    assert status is None or status.state == "unknown"


def test_the_outage_of_a_removed_service_ends_at_its_removal_although_the_centre_was_paused():
    story = paged()
    story.restart({"blog": {}}, cfa={"removed": {"service=shop": START + 15, "endpoint=shop": START + 15}})
    story.second += 70
    story.run(6)
    (incident,) = {each.incident.id: each.incident for each in story.sent if "shop" in each.incident.services}.values()
    assert [affected.until - START for affected in incident.affected] == [18]


@pytest.mark.slow
def test_a_locations_ticket_between_two_outages_leaves_the_second_a_return():
    story = Story({"shop": {}}, locations=THREE)
    story.run(20, lambda _: True)
    story.run(30)
    story.run(40, lambda probe: probe.location == "az1")
    story.run(120)
    assert story.kinds() == ["trigger", "resolve", "ticket", "ticket"]
    assert story.sent[-1].incident.closed_reason == "recovered"
    story.run(40, lambda _: True)
    assert story.kinds()[4:] == ["update"]


def test_one_location_of_three_is_a_ticket_and_does_not_bring_a_page_forward():
    story = Story({"shop": {}, "api": {}}, locations=THREE)
    story.run(5)
    story.run(40, lambda probe: probe.location == "az1")
    (ticket,) = story.sent
    assert (story.messages(), ticket.incident.scope) == ([("ticket", 35)], {"observer_zone": "az1"})
    assert ticket.incident.summary.startswith("az1 cannot reach api and shop")
    assert "Healthy from az2 and az3" in compose(ticket, MessageContext("")).lead
    story.run(5, lambda probe: probe.location == "az1" or probe.service == "shop")
    assert story.messages()[1:] == [("trigger", 48)]


def test_one_location_suffices_with_a_quorum_of_one():
    story = Story({"shop": {"quorum": 1}}, locations=THREE)
    story.run(5)
    story.run(5, lambda probe: probe.location == "az2")
    assert story.messages() == [("trigger", 8)]


def test_the_last_good_results_of_dead_canaries_do_not_outvote_a_failure():
    story = Story({"shop": {}}, locations=THREE)
    story.run(5)
    story.run(10, lambda probe: True if probe.location == "az1" else None)
    assert story.kinds() == ["trigger"]


@pytest.mark.slow
def test_the_death_of_the_locations_that_saw_an_outage_does_not_end_it():
    story = Story({"shop": {}}, locations=THREE)
    story.run(10, lambda probe: probe.location != "az1")
    story.run(60, lambda probe: False if probe.location == "az1" else None)
    assert story.kinds() == ["trigger"]


def test_an_address_that_left_dns_ends_its_alert_only_after_good_results_elsewhere():
    story = Story({"shop": {}})
    story.address_of = lambda probe: f"10.0.0.{probe.second % 2 + 1}"
    story.run(20, lambda probe: probe.second % 2 == 0)
    assert [sent.incident.scope for sent in story.sent] == [{"router": "10.0.0.1"}]
    story.run(60, lambda _: None)
    assert story.kinds() == ["trigger"]
    story.address_of = lambda _: "10.0.0.2"
    story.run(20)
    assert story.kinds() == ["trigger", "resolve"]


def test_a_name_that_resolves_again_ends_its_alert():
    story = Story({"shop": {}})
    story.run(10, SHOP)
    story.address_of = lambda probe: f"10.0.0.{probe.second % 2 + 1}"
    story.run(15)
    assert story.kinds() == ["trigger", "resolve"]


def test_an_outage_that_is_learned_late_is_one_message_with_its_true_times():
    story = Story({"shop": {}}, locations=THREE)
    story.run(10)
    story.second = 300
    for location in THREE:
        story.deliver(
            location,
            [
                reading
                for second in range(10, 300)
                for reading in story.readings(second, location, lambda probe: 100 <= probe.second < 160)
            ],
        )
    story.run(20)
    (sent,) = story.sent
    incident = sent.incident
    assert (sent.notify, incident.closed_reason) == ("ticket", "learned_late")
    assert (incident.first_failure_at, incident.closed_at) == (START + 100.25, START + 160)


def test_entries_that_waited_for_the_engine_do_not_move_past_incidents():
    story = paged()
    opened_at = story.sent[0].incident.opened_at
    story.evaluator.tick(START + 90)
    story.run(5, SHOP)
    assert [incident.opened_at for incident in story.evaluator.incidents() if incident.severity == "page"] == [
        opened_at
    ]


@pytest.mark.slow
def test_a_total_outage_pages_while_a_chronic_fault_is_open():
    story = Story({"shop": {}})
    story.run(900, lambda probe: probe.second % 50 == 49)
    assert [(sent.notify, sent.reason) for sent in story.sent] == [("trigger", "chronic_failures")]
    story.run(10, SHOP)
    assert [(sent.notify, sent.reason) for sent in story.sent[1:]] == [("trigger", "worse")]


def test_optional_burn_rate_rules_apply_to_checks():
    story = Story({"shop": {"page_after": "1m"}}, cfa={"burn_rate_rules": "builtin"})
    story.run(5)
    story.run(10, SHOP)
    story.run(2)
    assert [(sent.notify, sent.reason) for sent in story.sent] == [("trigger", "burn_rate")]


@pytest.mark.slow
def test_an_old_acknowledgement_does_not_cover_a_return_during_maintenance():
    story = paged()
    story.act("acknowledge", story.sent[0].incident.id)
    story.run(30)
    story.maintain("shop", 150)
    story.run(160, SHOP)
    assert story.messages()[-1] == ("trigger", 196)


@pytest.mark.slow
@pytest.mark.parametrize("good_one_in", [2, 10])
def test_a_return_that_fails_only_partly_pages_after_two_minutes(good_one_in):
    story = paged()
    story.run(30)
    story.run(140, lambda probe: probe.second % good_one_in != 0)
    assert story.kinds() == ["trigger", "resolve", "update", "trigger"]


def test_a_silenced_check_does_not_hide_the_partial_failure_of_another():
    story = Story({"shop": {"checks": ["http://shop.example/a", "http://shop.example/b"]}})
    story.maintain("shop-a", 900, key="endpoint")
    story.run(20, lambda probe: probe.check == "shop-a")
    story.run(30, lambda probe: probe.check == "shop-a" or probe.second == 25)
    assert story.sent == []
    story.run(15, lambda probe: probe.check == "shop-a" or probe.second % 2 == 0)
    assert (story.kinds().count("trigger"), story.sent[0].incident.checks) == (1, ("shop-a", "shop-b"))


@pytest.mark.slow
def test_one_failing_location_does_not_keep_a_partial_failure_open():
    story = Story({"shop": {}}, locations=THREE)
    story.run(20, lambda probe: probe.second % 2 == 0)
    story.run(75, lambda probe: probe.location == "az3")
    assert story.kinds() == ["trigger", "ticket", "resolve"]


def test_a_page_ends_with_good_results_from_a_renamed_location():
    story = paged()
    story.locations = ("eu",)
    story.restart({"shop": {}})
    story.run(20)
    assert story.kinds() == ["trigger", "resolve"]


def test_the_ticket_of_a_removed_location_closes():
    story = Story({"shop": {}}, locations=THREE)
    story.run(35, lambda probe: probe.location == "az3")
    story.locations = THREE[:2]
    story.restart({"shop": {}})
    story.run(12)
    assert story.sent[-1].incident.closed_reason == "no_longer_watched"


@pytest.mark.parametrize(
    ("services", "removed"),
    [
        ({"store": {"checks": [{"name": "shop", "url": "http://shop.example/"}]}}, {}),
        ({"blog": {}}, {"endpoint=shop": START}),
    ],
    ids=["moved to another service", "probed after its removal"],
)
def test_a_check_that_has_left_its_service_closes_once_its_results_stop(services, removed):
    story = paged()
    story.restart(services, cfa={"removed": removed})
    story.run(260, step=4)
    assert (story.kinds(), story.sent[-1].incident.closed_reason) == (["trigger", "resolve"], "no_longer_watched")
