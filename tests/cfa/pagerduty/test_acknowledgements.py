"""An acknowledgement in PagerDuty covers what its page had said, and a failing API costs no message."""

import asyncio

import pytest

from cfa.config.destinations import Destination
from cfa.delivery.destinations.port import DeliveryFailed
from cfa.incidents.silence import Mute
from cfa.pagerduty.client import PagerDutyClient
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.wire.internal_problems import InternalProblemKind
from tests.cfa.pagerduty.account import API_KEY

TWO_CHECKS = {"shop": {"checks": [{"name": name, "url": f"http://shop.example/{name}"} for name in ("map", "pay")]}}
TWO_SERVICES = {"shop": {}, "blog": {}}
BY_TEAM = [{"tables": ["shop"], "to": ["red"]}, {"tables": ["blog"], "to": ["blue"]}]


async def start(site, services=None, *, after=40, routes=None, **destinations):
    await site.start(
        services or {"shop": {}},
        {"red": site.pager, "chat": {}, "boss": {}, **destinations},
        routes=routes or [{"to": ["red", "chat"]}],
        escalations=[{"after_seconds": after, "to": ["boss"]}],
    )


def sitemap(probe):
    return probe.check == "map"


def acknowledge(site, index=-1, **who):
    site.account.acknowledge(site.account.incidents[index], **who)


def escalated_after(site):
    return [at - site.times["red"][0] for at in site.times["boss"]]


def troubles():
    lasting = [each for each in INTERNAL_PROBLEMS.reports() if not each.is_over]
    return [each.detail for each in lasting if each.kind is InternalProblemKind.DESTINATION_UNUSABLE]


# --- When PagerDuty is asked ---


@pytest.mark.slow
async def test_an_acknowledgement_is_read_within_30_seconds_and_ends_the_questions(site):
    await start(site, TWO_SERVICES)
    await site.run(10, "shop", "blog")
    acknowledge(site)
    await site.run(90, "shop", "blog")
    assert site.taken() == {"shop": "Ann", "blog": "Ann"}
    assert site.received("chat") == ["trigger blog,shop", "update blog,shop"]
    assert site.received("boss") == []
    _trial, first, second = site.account.asked_at
    assert second - first == 30


@pytest.mark.slow
@pytest.mark.parametrize(("remind", "after"), [("off", 70), ("70s", 600)])
async def test_pagerduty_is_asked_just_before_an_escalation_or_a_reminder(site, remind, after):
    await start(site, {"shop": {"remind": remind}}, after=after)
    await site.run(70, "shop")
    acknowledge(site)
    await site.run(10, "shop")
    assert site.taken() == {"shop": "Ann"}
    assert site.received("chat") == ["trigger shop", "update shop"]
    assert site.received("boss") == []


@pytest.mark.slow
async def test_an_unacknowledged_page_escalates_and_reminds(site):
    await start(site, {"shop": {"remind": "70s"}})
    await site.run(80, "shop")
    assert escalated_after(site) == [41]
    assert site.times["chat"][1] - site.times["chat"][0] == 71


@pytest.mark.slow
@pytest.mark.parametrize("is_killed", [False, True])
async def test_an_escalation_that_became_due_during_a_restart_waits_for_the_answer(site, is_killed):
    await start(site)
    await site.run(10, "shop")
    acknowledge(site)
    site.skip(50)
    await site.restart(is_killed=is_killed)
    await site.run(10, "shop")
    assert site.taken() == {"shop": "Ann"}
    assert site.received("boss") == []


@pytest.mark.slow
async def test_a_reload_that_adds_the_key_pages_nobody_again(site):
    await start(site, red={"kind": "pagerduty"})
    await site.run(10, "shop")
    acknowledge(site)
    red, *others = site.config.destinations
    site.config = site.config.model_copy(update={"destinations": (red.model_copy(update=site.pager), *others)})
    await site.restart()
    await site.run(2, "shop")
    assert [action for action, _ in site.events("red")] == ["trigger", "acknowledge"]


# --- What an answer covers ---


@pytest.mark.slow
@pytest.mark.parametrize(("kind", "status"), [("service_reference", "acknowledged"), ("user_reference", "resolved")])
async def test_neither_an_integration_nor_a_resolved_incident_acknowledges(site, kind, status):
    await start(site)
    await site.run(10, "shop")
    acknowledge(site, kind=kind)
    site.account.incidents[0].status = status
    await site.run(40, "shop")
    assert site.received("boss") == ["trigger shop"]


@pytest.mark.slow
@pytest.mark.parametrize(("name", "shown"), [("Ann\t\u200dLee", "Ann Lee"), ("", "somebody in PagerDuty")])
async def test_any_name_can_acknowledge(site, name, shown):
    await start(site)
    await site.run(10, "shop")
    acknowledge(site, name=name)
    await site.run(30, "shop")
    assert site.taken() == {"shop": shown}


@pytest.mark.slow
@pytest.mark.parametrize("groups_alerts", [False, True])
async def test_a_newer_page_needs_its_own_acknowledgement(site, groups_alerts):
    site.account.groups_alerts = groups_alerts
    await start(site, TWO_CHECKS)
    await site.run(10, sitemap)
    acknowledge(site)
    await site.run(30, sitemap)
    assert site.taken() == {"shop": "Ann"}
    await site.run(50, "shop")
    assert site.taken() == {}
    assert site.received("boss") == ["trigger shop"]
    acknowledge(site, name="Bob")
    await site.run(30, "shop")
    assert site.taken() == {"shop": "Bob"}


@pytest.mark.slow
@pytest.mark.parametrize(("seconds_worse", "taken"), [(0, {}), (10, {"shop": "Ann"})])
async def test_a_worse_outage_is_covered_only_if_its_update_came_first(site, seconds_worse, taken):
    await start(site, TWO_CHECKS)
    await site.run(10, sitemap)
    await site.run(seconds_worse, "shop")
    acknowledge(site)
    await site.run(120, "shop")
    assert site.taken() == taken
    assert len(site.account.incidents) == (1 if taken else 2)


@pytest.mark.slow
async def test_an_outage_that_has_got_worse_pages_as_soon_as_the_earlier_acknowledgement_is_read(site):
    await start(site, TWO_CHECKS)
    await site.run(10, sitemap)
    acknowledge(site)
    await site.run(35, "shop")
    assert len(site.account.incidents) == 2
    assert site.taken() == {}


@pytest.mark.slow
async def test_a_page_that_is_counted_while_the_answer_is_under_way_is_not_acknowledged(site):
    await start(site, TWO_CHECKS)
    await site.run(10, sitemap)
    await site.run(90, "shop")
    acknowledge(site)
    site.account.answers.clear()
    await site.run(30, "shop")
    await site.answer()
    assert len(site.account.incidents) == 2
    assert site.taken() == {}


@pytest.mark.slow
async def test_a_page_that_is_counted_while_the_action_waits_is_not_acknowledged(site, monkeypatch):
    await start(site, TWO_CHECKS)
    await site.run(10, sitemap)
    await site.run(10, "shop")
    acknowledge(site)
    act = site.alarm.engine.act
    is_waiting, may_act = asyncio.Event(), asyncio.Event()

    async def act_later(action, is_current):
        is_waiting.set()
        await may_act.wait()
        return await act(action, is_current)

    monkeypatch.setattr(site.alarm.engine, "act", act_later)
    site.account.answers.clear()
    await site.run(20, "shop")
    site.account.answers.set()
    await asyncio.wait_for(is_waiting.wait(), 60)
    site.account.answers.clear()
    await site.run(90, "shop")
    may_act.set()
    await site.answer()
    assert site.taken() == {}


@pytest.mark.slow
async def test_a_service_that_the_page_named_as_pending_is_covered(site):
    await start(site, TWO_SERVICES)
    await site.run(1, "shop")
    await site.run(10, "shop", "blog")
    acknowledge(site)
    await site.run(30, "shop", "blog")
    assert site.taken() == {"shop": "Ann", "blog": "Ann"}


@pytest.mark.slow
@pytest.mark.parametrize("seconds_before_mute", [0, 40])
async def test_the_page_after_a_mute_covers_all_the_services_that_it_lists(site, seconds_before_mute):
    await start(site, {"shop": {}, "blog": {"every": "10s"}}, after=600)
    await site.run(seconds_before_mute, "shop", "blog")
    now = site.account.clock()
    mute = Mute(
        id="s-1",
        kind="silence",
        scope={"service": "*"},
        starts_at=now,
        ends_at=now + 36,
        author="ada",
    )
    await site.act("mute", mute.id, mute=mute)
    await site.run(41, "shop", "blog")
    acknowledge(site)
    await site.run(35, "shop", "blog")
    assert site.taken() == {"shop": "Ann", "blog": "Ann"}


@pytest.mark.slow
async def test_a_service_that_joins_after_the_acknowledgement_is_not_covered(site):
    await start(site, {"shop": {}, "blog": {"every": "20s"}}, after=90)
    site.story.address_of = lambda _: "192.0.2.1:80"  # a shared address puts both into one incident
    await site.run(17)
    await site.run(10, "shop", "blog")
    acknowledge(site)
    site.account.answers.clear()
    await site.run(60, "shop", "blog")
    assert site.received("chat") == ["trigger shop", "update blog,shop"]
    await site.answer()
    await site.run(60, "shop", "blog")
    assert site.taken() == {"shop": "Ann"}
    assert "blog" in site.received("boss")[0]


@pytest.mark.slow
async def test_an_acknowledged_return_does_not_page_when_it_lasts(site):
    await start(site)
    await site.run(10, "shop")
    await site.run(40)
    await site.run(10, "shop")
    acknowledge(site, 1)
    await site.run(180, "shop")
    assert site.taken() == {"shop": "Ann"}
    assert site.received("chat").count("trigger shop") == 1


@pytest.mark.slow
@pytest.mark.parametrize(("team", "own", "other"), [("red", "shop", "blog"), ("blue", "blog", "shop")])
async def test_one_team_does_not_acknowledge_for_another_with_the_same_dedup_key(site, team, own, other):
    await start(site, TWO_SERVICES, routes=BY_TEAM, blue=site.pager)
    await site.run(10, "shop", "blog")
    assert site.events("red") == site.events("blue")
    acknowledge(site, ["red", "blue"].index(team))
    await site.run(40, "shop", "blog")
    assert site.taken() == {own: "Ann"}
    assert site.received("boss") == [f"trigger {other}"]


# --- A failing API ---


@pytest.mark.slow
async def test_a_hanging_api_delays_only_its_own_escalation_and_by_five_seconds(site):
    site.account.answers.clear()
    await start(site, TWO_SERVICES, routes=BY_TEAM, blue={})
    await site.run(55, "shop", "blog")
    await site.answer()
    assert site.times["red"] == site.times["blue"]
    assert site.received("boss")[0] == "trigger blog"
    assert escalated_after(site) == [40, 45]


async def test_a_hanging_request_is_given_up(site, monkeypatch):
    monkeypatch.setattr("cfa.pagerduty.client.QUESTION_SECONDS", 0.01)
    site.account.answers.clear()
    client = PagerDutyClient(Destination(routing_key="k", **site.pager))
    with pytest.raises(DeliveryFailed, match="no answer within"):
        await client.try_api_key()
    site.account.answers.set()
    await client.close()


@pytest.mark.slow
@pytest.mark.parametrize(("status", "tickets"), [(500, 0), (403, 1), (200, 1)])
async def test_an_error_lets_the_escalation_go(site, status, tickets):
    await start(site)
    site.account.refusal = {"status": status, "text": "<html>"}
    await site.run(50, "shop")
    assert escalated_after(site) == [41]
    assert len(troubles()) == tickets
    site.skip(600)
    await site.run(1, "shop")
    assert len(troubles()) == 1


@pytest.mark.slow
async def test_a_rate_limit_pauses_the_questions_but_not_the_escalation(site):
    await start(site)
    site.account.refusal = {"status": 429, "headers": {"RateLimit-Reset": "80"}}
    await site.run(110, "shop")
    _trial, refused, following = site.account.asked_at
    assert following - refused >= 80
    assert escalated_after(site) == [41]


@pytest.mark.slow
@pytest.mark.parametrize("content", [None, "a-mistaken-key"])
async def test_a_missing_or_rejected_key_is_reported_at_the_start_and_stops_no_page(site, tmp_path, content):
    file = tmp_path / "api-key"
    if content:
        file.write_text(content)
    await start(site, red={"kind": "pagerduty", "api_url": site.pager["api_url"], "api_key_file": str(file)})
    (detail,) = troubles()
    assert "a-mistaken-key" not in detail
    await site.run(50, "shop")
    assert escalated_after(site) == [41]


@pytest.mark.slow
async def test_the_report_ends_without_an_outage_once_the_key_works(site, tmp_path):
    file = tmp_path / "api-key"
    await start(site, red={"kind": "pagerduty", "api_url": site.pager["api_url"], "api_key_file": str(file)})
    assert troubles()
    file.write_text(API_KEY)
    await site.run(60)
    assert troubles() == []
