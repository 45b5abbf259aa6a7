"""A loss that somebody has accepted stays quiet, a deliberate one is a ticket, and neither hides the next."""

import pytest

from tests.cfa.detectors.traffic.story import COUNTED
from tests.cfa.detectors.traffic.tenants_story import TENANTS, TenantsStory, get

pytestmark = pytest.mark.slow

REFUSED = get(403, TENANTS, 0.7)
FALLEN = get(0, TENANTS, 0.9)
LIMITED = get(429, TENANTS, 0.6)


@pytest.mark.parametrize("loss", [REFUSED, FALLEN, get(403, TENANTS[:7]), get(403)])
@pytest.mark.parametrize("restarts", [False, True])
def test_a_resolved_loss_does_not_page_again(loss, restarts):
    story = TenantsStory().serve(260, loss).resolve().serve(20, loss)
    if restarts:
        story.restart({"api": {"counters": COUNTED}, "new": "http://new.example/"})
    assert story.serve(4_500, loss).headings() == ["PAGE", "RESOLVED"]


@pytest.mark.parametrize("loss", [REFUSED, FALLEN])
@pytest.mark.parametrize("further", [get(403, TENANTS), get(0, TENANTS)])
@pytest.mark.parametrize("seconds", [10, 400, 2_000])
def test_a_further_loss_after_a_resolve_pages(loss, further, seconds):
    story = TenantsStory().serve(260, loss).resolve().serve(seconds, loss)
    story.restart()
    assert story.serve(240, further).headings() == ["PAGE", "RESOLVED", "PAGE"]


def test_a_loss_that_grew_before_the_resolve_is_accepted_as_a_whole():
    worse = get(403, TENANTS, 0.95)
    story = TenantsStory().serve(260, REFUSED).serve(100, worse).resolve()
    assert story.serve(900, worse).headings() == ["PAGE", "RESOLVED"]


@pytest.mark.parametrize("loss", [REFUSED, get(403)])
def test_a_refusal_that_is_closed_after_a_day_stays_closed(loss):
    story = TenantsStory().serve(260, loss)
    for stop in filter(None, (story.traffic.stops.stop, *(each.stop for each in story.traffic.stops.lock_outs.open))):
        stop.since -= 86_000
    assert story.serve(1_500, loss).headings() == ["PAGE", "CLOSED"]
    assert story.serve(240, get(403, TENANTS)).headings() == ["PAGE", "CLOSED", "PAGE"]


@pytest.mark.parametrize("status", [402, 429])
@pytest.mark.parametrize(("share", "heading"), [(0.7, "TICKET"), (0.85, "PAGE")])
def test_a_deliberate_refusal_pages_only_if_a_fifth_is_left(status, share, heading):
    story = TenantsStory().serve(900, get(status, TENANTS, share))
    assert story.titles() == [f"{heading} api: HTTP {status} for {100 * share:.0f} % of requests"]
    assert story.serve(70).headings() == [heading, "RESOLVED"]


@pytest.mark.parametrize("seconds", [200, 400, 4_000])
@pytest.mark.parametrize("further", [{403: 0.4}, {403: 0.25}, {0: 0.4}, {429: 0.85}])
def test_a_further_loss_under_the_ticket_for_429_pages(seconds, further):
    story = TenantsStory().serve(seconds, LIMITED).serve(240, dict.fromkeys(TENANTS, {429: 0.6} | further))
    assert story.headings() == ["TICKET", "PAGE"]


def test_a_resolved_ticket_does_not_hide_the_next():
    story = TenantsStory(counters=COUNTED, when_traffic_stops="ticket").serve(260, REFUSED).resolve()
    assert story.serve(600, REFUSED).serve(240, get(403, TENANTS)).headings() == ["TICKET", "RESOLVED", "TICKET"]


def test_a_few_403_among_many_429_are_a_ticket():
    assert TenantsStory().serve(600, {each: {429: 0.6, 403: 0.1} for each in TENANTS}).headings() == ["TICKET"]


def test_a_flood_of_429_hides_neither_a_refusal_nor_its_end():
    flood = {"acme": {429: 200}}
    story = TenantsStory().serve(240, get(403, TENANTS, 0.6), extra=flood)
    assert story.titles() == ["PAGE api: HTTP 403 for 5.5 % of requests"]
    assert story.serve(70, extra=flood).headings() == ["PAGE", "RESOLVED"]


def test_after_an_outage_under_the_page_for_a_stop_messages_speak_of_the_stop_again():
    story = TenantsStory().serve(900, FALLEN).serve(60, {each: {0: 0.9, 500: 0.1} for each in TENANTS})
    assert "100 % of requests fail" in story.text(story.to()[-1])
    latest = story.text(story.serve(400, FALLEN).to()[-1])
    assert "most requests have stopped" in latest
    assert "requests fail" not in latest


@pytest.mark.parametrize(("seconds_later", "heading"), [(0, "TICKET"), (120, "PAGE")])
def test_requests_that_go_missing_with_new_settings_are_only_a_ticket(seconds_later, heading):
    story = TenantsStory()
    story.restart({"api": {"counters": COUNTED | {"excluded": 'route="/health"'}}})
    assert story.serve(seconds_later).serve(4_500, FALLEN).headings() == [heading]


def test_a_stop_after_requests_were_left_out_still_pages():
    story = TenantsStory()
    story.restart({"api": {"counters": COUNTED | {"excluded": 'route="/health"'}}})
    assert story.serve(900, FALLEN).serve(240, get(0, TENANTS)).headings()[-1] == "PAGE"
