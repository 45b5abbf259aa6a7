"""The words for good requests that go missing, for lost writers, and for what is learned late."""

from dataclasses import replace
from functools import cache

import pytest

from cfa.incidents.lifecycle import close_incident
from cfa.messages.compose import describe_incident
from cfa.messages.message import MessageContext
from cfa.messages.traffic import how_requests_fail
from cfa.migrations.readers.incidents import upgrade_incident
from fivenines_core.wire.traffic import FailedShare, FailingTraffic
from tests.cfa.detectors.checks.story import Story, down
from tests.cfa.world import START

STOP = FailingTraffic(since=START, sources=(FailedShare("clients", 0.0),), stopped_per_minute=600)
REFUSAL = replace(STOP, stop_kind="refusal", missing_share=0.8, refusal=FailedShare("HTTP 404", 0.8))
CRASH = replace(STOP, stop_kind="crash", missing_share=1.0, lost_writers=("10.0.0.1:9090", "10.0.0.2:9090"))
LOST = replace(STOP, stop_kind="lost_writer", lost_writers=("/var/log/containers/a-rather-long-name/web2.log",))
OF_TENANT = replace(STOP, stop_kind="stop", missing_share=0.9, part_label="tenant", only_part="acme")
FAILURE = FailingTraffic(since=START, sources=(FailedShare("clients", 0.5),), status="HTTP 502")


@cache
def _outage():
    story = Story({"api": {"clients": {"log": "access.log"}}})
    story.run(20, down("api"))
    return story.sent[-1].incident, story.config.cfa.inventory


def message_of(*traffic, closed_reason=None):
    """Return the message about services that have only this traffic."""
    incident, inventory = _outage()
    unchecked = replace(incident.affected[0], checks=(), address=None, downtime_seconds=0.0)
    affected = tuple(
        replace(unchecked, service=name, traffic=each, summary=how_requests_fail(each))
        for name, each in zip(("api", "shop"), traffic, strict=False)
    )
    incident = replace(incident, affected=affected, examples=(), recovery=None)
    if closed_reason:
        incident = close_incident(incident, START + 300, closed_reason).incident
    return describe_incident(incident, MessageContext("http://console", inventory=inventory), START + 300)


def step_of(*traffic):
    return message_of(*traffic).facts[-1].text


@pytest.mark.parametrize(
    ("stop", "title", "in_lead", "all_clear"),
    [
        (STOP, "requests have stopped", "counted next to no requests since", "requests are back"),
        (
            replace(STOP, stop_kind="stop", missing_share=0.9),
            "most requests have stopped",
            "90 % of all good requests have been missing at the clients since",
            "requests are back",
        ),
        (REFUSAL, "HTTP 404 for 80 % of requests", "80 % get HTTP 404.", "requests succeed again"),
        (replace(REFUSAL, refusal=None), "requests are refused", "80 % of all good", "requests succeed again"),
        (CRASH, "all active servers are down", ": 10.0.0.1:9090 and 10.0.0.2:9090.", "requests are back"),
        (
            LOST,
            f"no counts arrive from {LOST.lost_writers[0]}",
            "Its 600 requests a minute are missing from the total",
            "all requests are counted again",
        ),
        (
            OF_TENANT,
            "requests of tenant acme have stopped",
            "The other tenants are served.",
            "requests of tenant acme are back",
        ),
    ],
)
def test_each_kind_of_stop_has_its_own_words(stop, title, in_lead, all_clear):
    message = message_of(stop)
    assert message.title == f"api: {title}"
    assert in_lead in message.lead
    assert message_of(stop, closed_reason="recovered").title == f"api: {all_clear} after 5 min"


@pytest.mark.parametrize(
    ("status", "advice"),
    [("404", "a route or an upstream"), ("401", "identity provider"), ("403", "keys"), ("421", "why they are refused")],
)
def test_the_advice_for_a_refusal_follows_from_its_status(status, advice):
    step = step_of(replace(REFUSAL, refusal=FailedShare(f"HTTP {status}", 0.8)))
    assert advice in step
    assert "DNS" not in step


def test_a_log_that_stops_while_the_checks_pass_may_have_a_full_disk():
    assert "disk" in step_of(replace(STOP, stop_kind="stop"))
    assert "disk" not in step_of(replace(STOP, stop_kind="stop", sources=(FailedShare("servers", 0.0),)))


def test_a_stop_of_an_older_release_becomes_one_of_the_kind_stop():
    affected = {"down_since": 0.0, "traffic": {"stopped_per_minute": 600.0}}
    upgrade_incident({"source": "checks", "affected": [affected]})
    assert affected["traffic"]["stop_kind"] == "stop"


def test_services_whose_requests_go_missing_in_different_ways_do_not_share_the_words_of_one():
    message = message_of(CRASH, REFUSAL)
    assert message.title == "api and shop: good requests are missing"
    assert [row.text for row in message.services] == [
        "all active servers are down",
        "HTTP 404 for 80 % of requests at the clients",
    ]


def test_a_page_names_a_dead_server_and_not_the_balancer():
    dead = replace(FAILURE, lost_writers=("10.0.0.1:9090",))
    assert message_of(dead).lead.endswith("10.0.0.1:9090 can no longer be read.")
    assert step_of(dead) == "check whether 10.0.0.1:9090 is down"
    assert "10.0.0.1:9090" in message_of(FAILURE, dead).services[1].text


def test_only_the_version_that_appeared_last_is_to_be_rolled_back():
    assert step_of(replace(FAILURE, version="1.5.0")).startswith("roll back version 1.5.0")
    step = step_of(replace(FAILURE, version="1.4.0", newer_version="1.5.0"))
    assert step == "check whether the newer version 1.5.0 has broken 1.4.0, as by a migration"


def test_a_further_route_is_named():
    lead = message_of(replace(FAILURE, further_routes=("/checkout",))).lead
    assert lead.endswith("Since the first page, /checkout has begun to fail too.")


def test_errors_that_cease_with_the_good_requests_are_no_all_clear():
    message = message_of(replace(FAILURE, missing_share=0.7), closed_reason="no_recent_results")
    assert (message.heading, message.is_all_clear) == ("CLOSED", False)
    assert message.title == "api: errors have ceased, but 70 % of good requests are missing"


def test_failures_that_are_learned_late_are_told_in_the_past_tense():
    message = message_of(FAILURE, closed_reason="learned_late")
    assert (message.heading, message.title) == ("TICKET", "api: requests failed for 5 min")
    assert message.lead.endswith(
        "50 % of all requests; mostly HTTP 502. The counts arrived only after it had recovered."
    )
