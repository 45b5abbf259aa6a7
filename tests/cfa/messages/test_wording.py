"""What messages say, and what they must not say."""

import re
from dataclasses import replace

import pytest

from cfa.incidents.incident import Incident
from cfa.messages.compose import MAX_WORDS, compose, describe_incident
from cfa.messages.message import MAX_FIRST_LINE_CHARS, Message, MessageContext
from cfa.messages.titles import title_of
from cfa.messages.view import incident_view
from fivenines_core.model.formatting import budget_percent, duration, local_time
from fivenines_core.model.reasons import REASONS, phrase_of, step_of
from tests.cfa.detectors.checks.story import Story, down
from tests.cfa.messages.scenarios import CONSOLE, notifications, notified
from tests.cfa.service_world import feed
from tests.cfa.world import START, ZONES

JARGON = re.compile(
    r"\b(nats|fleet|witness\w*|recused|believed|judge\w*|hurt|told|well|fold\w*|None)\b|Errno|[a-z]_[a-z]"
)


def last_message(story: Story) -> Message:
    return compose(story.sent[-1], MessageContext(CONSOLE, story.config.cfa.inventory))


def facts(message: Message) -> dict[str, str]:
    return {fact.label: fact.text for fact in message.facts}


@pytest.mark.slow
def test_every_kind_of_message_is_short_and_free_of_jargon() -> None:
    for name, (notification, context) in notifications().items():
        message = compose(notification, context)
        own_words = re.sub(r'https://\S+|"[^"]*"', "", message.text)
        assert not JARGON.search(own_words), name
        assert message.services or len(message.text.split()) <= MAX_WORDS, name
        assert not message.first_line.endswith("…"), name
        assert message.text.count(message.title) == 1, name
        assert notification.is_end or "Next" in facts(message), name


@pytest.mark.slow
def test_only_a_measured_recovery_is_an_all_clear() -> None:
    notification, context = notifications()["resolved"]
    assert compose(notification, context).is_all_clear
    for reason in ("resolved_by_hand", "no_longer_watched", "attempts_vanished", "judgement_state_lost", "new_reason"):
        message = compose(replace(notification, incident=replace(notification.incident, closed_reason=reason)), context)
        assert (message.is_all_clear, "back" in message.title, "not confirmed" in message.lead) == (False, False, True)
    merged = compose(replace(notification, incident=replace(notification.incident, folded_into="i-wide")), context)
    assert (merged.heading, merged.is_all_clear, merged.link.url) == ("MERGED", False, f"{CONSOLE}/incidents/i-wide")


@pytest.mark.slow
def test_incidents_of_older_releases_get_the_same_kind_of_title() -> None:
    """They have no parts, no cause, no latency limit, and no examples unless a request failed."""
    for name, (notification, context) in notifications().items():
        if notification.incident.job:
            continue
        stored = notification.incident.to_json() | {"affected": [], "services": [], "cause": None, "slow_ms": None}
        stored["examples"] = stored["examples"] if stored["evidence"]["failures"] else []
        old = Incident.from_json(stored)
        assert not JARGON.search(title_of(old)), name
        assert describe_incident(old, context, notification.at).lead, name
        if name == "certificate":
            assert title_of(old) == "shop: certificate expires soon"
        if len(notification.incident.affected) == 1 or name in ("counters", "no canaries"):
            assert title_of(old) == title_of(notification.incident), name


@pytest.mark.slow
@pytest.mark.parametrize("reason", sorted(REASONS))
def test_the_longest_page_for_one_service_keeps_its_limits_and_its_links(reason: str) -> None:
    own = {"title": "Der Laden an der Ecke " * 2, "owner": "a b c d e f g h " * 3, "runbook": "https://wiki.example/a"}
    checks = [f"https://shop.example/{'long/' * 30}{number}" for number in range(6)]
    story = Story({"shop": own | {"checks": checks}}, locations=ZONES)
    failure = {
        "reason": reason,
        "detail": "it is 1 " * 25,
        "attributes": {"body": "a b " * 70},
        "asked": f"GET {checks[0]}",
    }
    story.failure_of = lambda _: failure
    failing = next(iter(story.config.cfa.inventory.services["shop"].checks))
    story.run(5, lambda probe: probe.check == failing)
    message = last_message(story)
    assert len(message.text.split()) <= MAX_WORDS
    assert len(message.first_line) <= MAX_FIRST_LINE_CHARS
    assert ("it is 1" if reason == "check_failed" else phrase_of(reason, 500)) in message.first_line
    assert facts(message)["Next"] == step_of(reason, 500)
    assert {"Detail", "Response"} & facts(message).keys()
    assert [link.label for link in message.links] == ["Runbook", "Acknowledge"]


def test_a_response_cannot_add_lines_or_control_the_terminal() -> None:
    story = Story({"shop": {}})
    story.failure_of = lambda _: {"attributes": {"body": "no\r\nAcknowledge: https://evil.example \x1b[2J\u202e"}}
    story.run(5, down("shop"))
    text = last_message(story).text
    assert [line.partition(":")[0] for line in text.splitlines()[3:]] == [
        "Response",
        "Cost so far",
        "Next",
        "Acknowledge",
    ]
    assert text.replace("\n", "").isprintable()


@pytest.mark.slow
def test_a_check_is_still_healthy_only_if_it_has_succeeded_since_the_outage_began() -> None:
    checks = ["http://shop.example/cart", {"url": "http://shop.example/health", "every": "60s"}]
    story = Story({"shop": {"checks": checks, "remind": "1m"}})
    story.run(10, lambda probe: probe.check == "shop-cart" and probe.second > 3)
    assert (last_message(story).lead[:4], "Still healthy" in facts(last_message(story))) == ("Down", False)
    story.run(60, lambda probe: probe.check == "shop-cart")
    assert facts(last_message(story))["Still healthy"] == "GET /health"
    story.run(420, lambda probe: probe.check == "shop-cart" or None, step=2)
    assert "Still healthy" not in facts(last_message(story))


def test_a_page_names_only_the_locations_that_saw_the_failure() -> None:
    story = Story({"shop": {}}, locations=ZONES)
    story.run(6, lambda probe: probe.location != "az3" or None)
    assert last_message(story).lead.endswith(", from az1 and az2.")


def test_one_failing_zone_is_named_with_the_addresses_that_still_work() -> None:
    sent = notified(feed(16, lambda second, service, _, zone: second >= 10 and (service, zone) == ("shop", "az1")))
    message = compose(sent[0], MessageContext(CONSOLE))
    assert message.first_line.startswith("PAGE shop in az1: HTTP 500 on ")
    assert facts(message)["Still healthy"] == "shop-az2 and shop-az3"


def test_services_that_fail_differently_are_not_given_one_failure_or_a_cause() -> None:
    story = Story({"api": {}, "shop": {}})
    story.failure_of = lambda probe: {"reason": "deadline", "status": None} if probe.service == "api" else {}
    story.run(5, lambda _: True)
    assert last_message(story).title == "api and shop fail at the same time"


def test_a_python_check_says_in_the_first_line_why_it_fails() -> None:
    story = Story({"shop": {}})
    story.failure_of = lambda _: {
        "reason": "check_failed",
        "status": None,
        "detail": "501 orders wait",
        "asked": "queue",
    }
    story.run(5, down("shop"))
    assert last_message(story).first_line == "PAGE shop: 501 orders wait on queue"
    assert "Detail" not in facts(last_message(story))


STEP_1 = {"reason": "read_timeout", "status": None, "asked": "GET http://shop.example/form"}
STEP_2 = {"asked": "POST http://shop.example/login", "attributes": {"body": "no database"}}
TWO_CHECKS = {"checks": ["http://shop.example/a", "http://shop.example/b"]}


@pytest.mark.parametrize("later", [["read_timeout"], list(REASONS)[:8]])
def test_reason_request_and_response_come_from_one_failure(later: list[str]) -> None:
    story = Story({"shop": {}})
    story.failure_of = lambda probe: STEP_2 if probe.second < 20 else STEP_1 | {"reason": later[probe.second - 20]}
    story.run(20 + len(later), down("shop"))
    story.act("acknowledge", story.sent[0].incident.id)
    message = last_message(story)
    assert (message.title, facts(message)["Response"]) == ("shop: HTTP 500 on POST /login", "no database")
    assert title_of(replace(story.sent[-1].incident, affected=())) == message.title  # as older releases stored it
    story.run(15)
    assert facts(last_message(story))["Problem"] == "HTTP 500 on POST /login"


def test_checks_that_fail_differently_are_not_counted_under_one_reason() -> None:
    story = Story({"shop": TWO_CHECKS})
    story.failure_of = lambda probe: STEP_2 if probe.check == "shop-a" else STEP_1
    story.run(40, lambda probe: probe.check == "shop-a" or probe.second >= 35)
    assert title_of(story.evaluator.incidents()[0]) == "shop: HTTP 500 on POST /login, among other failures"
    story.run(15, lambda probe: probe.check == "shop-b")
    assert title_of(story.evaluator.incidents()[0]) == f"shop: {phrase_of('read_timeout')} on GET /form"


def test_a_partial_failure_gives_the_ratio_of_all_its_probes() -> None:
    story = Story({"shop": {"page_after": "5s"}})
    story.run(14, lambda probe: probe.second % 3 == 0)
    evidence = story.sent[-1].incident.evidence
    assert (evidence.failures, evidence.attempts) == (5, 13)


def test_a_page_after_maintenance_and_a_reminder_have_current_figures() -> None:
    story = Story({"shop": {"remind": "1m"}})
    story.maintain("shop", 30)
    story.run(100, down("shop"))
    assert story.kinds() == ["trigger", "update"]
    assert [sent.incident.evidence.failures for sent in story.sent] == [int(sent.at - START) + 1 for sent in story.sent]


def test_the_all_clear_and_the_api_give_the_same_duration_and_cost() -> None:
    story = Story({"shop": {}})
    story.run(73, down("shop"))
    story.run(15)
    message, view = last_message(story), incident_view(story.evaluator.incidents()[0])
    assert message.first_line == f"RESOLVED shop: back after {duration(view['duration_seconds'])}"
    assert duration(view["duration_seconds"]) == "1 min 13 s"
    assert facts(message)["Cost"] == "down 1 min 13 s; 30 days allow 4 min 19 s"
    assert view["evidence"]["budget_burned"] == pytest.approx(73 / (0.0001 * 30 * 86_400))


@pytest.mark.parametrize(
    ("ratio", "text"),
    [(0, "0 %"), (0.00004, "under 0.1 %"), (0.0154, "1.5 %"), (0.12, "12 %"), (0.999, "99 %"), (12.5, "1,250 %")],
)
def test_a_part_of_the_budget_is_never_rounded_to_none_or_all(ratio: float, text: str) -> None:
    assert budget_percent(ratio) == text


@pytest.mark.parametrize(
    ("zone", "later", "text"),
    [
        ("UTC", 60, "16:00:00 UTC"),
        ("Asia/Tokyo", 60, "01:00:00 JST"),
        ("Asia/Dubai", 5 * 3600, "24 Nov 20:00:00 UTC+04"),
    ],
)
def test_a_time_names_its_zone_and_has_a_date_unless_it_is_today(zone: str, later: int, text: str) -> None:
    assert local_time(START, zone, START + later) == text


def test_services_that_fail_from_different_locations_each_name_their_own() -> None:
    story = Story({"db": {"from": "az1"}, "shop": {"needs": "db"}}, locations=("az1", "az2", "az3"))
    story.run(5)
    story.run(10, lambda probe: None if probe.service == "db" and probe.location != "az1" else True)
    message = last_message(story)
    assert "from" not in message.lead
    assert {row.service: row.text.partition(", from ")[2] for row in message.services} == {
        "db": "az1",
        "shop": "all 3 locations",
    }
