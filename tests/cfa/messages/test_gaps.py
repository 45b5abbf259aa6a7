"""Messages do not present figures from before a gap in the results as new, or an end in the gap as known."""

import pytest

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from cfa.messages.compose import describe_incident
from cfa.messages.message import MessageContext
from tests.cfa.detectors.traffic.story import TrafficStory, failing
from tests.cfa.on_call import messages
from tests.cfa.services.board_support import rows
from tests.cfa.world import START, World, power_off

pytestmark = pytest.mark.slow

CONTEXT = MessageContext("https://mon.example")


def zone_outage_across_a_restart(lasts):
    """Return the events that send a message. az1 loses power at 16:00:20, and fivenines is off from :30 to 16:01:10."""
    world, config = World(), CfaConfig()
    power_off(world, 20, lasts, "az1")
    entries = list(world.run(130))
    evaluator = Evaluator(config)
    events = [event for entry in entries if entry.received_at < START + 30 for event in evaluator.step(entry)]
    evaluator = Evaluator.restore(config, evaluator.snapshot())
    events += evaluator.tick(START + 67)
    events += [event for entry in entries if entry.received_at >= START + 70 for event in evaluator.step(entry)]
    return [event for event, _ in messages(events)]


def text_of(event, later=0):
    return describe_incident(event.incident, CONTEXT, event.at + later, event.reason).text


def test_updates_about_a_gap_do_not_say_that_the_zone_still_fails():
    _page, stopped, resumed, _all_clear = map(text_of, zone_outage_across_a_restart(lasts=20))
    assert "will show whether this is over" in resumed
    for update in (stopped, resumed):
        assert "store, when last measured: down in zone az1" in update
        assert "Before the gap, it failed from 16:00:20 UTC: " in update
        assert "Next: if it still fails, shift traffic away from az1" in update
        assert "Failing since" not in update
        assert "Servers' metrics" not in update


def test_a_zone_that_recovers_in_a_gap_has_no_known_end():
    all_clear = text_of(zone_outage_across_a_restart(lasts=20)[-1])
    assert "back after at most 50 s" in all_clear
    assert "last seen to fail at 16:00:29 UTC" in all_clear
    assert "a gap in the results, which ended at 16:01:10 UTC" in all_clear


def test_a_zone_that_fails_after_the_gap_is_called_failing_and_has_a_known_end():
    *_, update, all_clear = zone_outage_across_a_restart(lasts=80)
    assert "Failing since 16:00:20 UTC" in text_of(update, later=20)
    assert "It lasted from 16:00:20 UTC to 16:01:39 UTC." in text_of(all_clear)


def tenant_outage_before_a_restart(every, healthy_seconds):
    """The tenant is down from 16:01:00 to 16:03:00. Then fivenines is off for a minute, which no late count covers."""
    story = TrafficStory(every=every)
    story.play(60)
    story.play(120, failing(1.0, part="acme"))
    story.play(healthy_seconds)
    story.second += 60
    story.restart()
    story.play(150)
    assert story.kinds() == ["trigger", "resolve"]
    return story


@pytest.mark.parametrize("every", [2, 15])
def test_requests_that_recover_in_a_gap_have_no_known_end(every):
    story = tenant_outage_before_a_restart(every, healthy_seconds=0)
    all_clear = story.text(story.to()[-1])
    assert "back after at most" in all_clear
    assert "fivenines has no results for" in all_clear
    assert rows(story.evaluator)["api"]["since"] - START == pytest.approx(240, abs=2)
    assert story.downtime() == pytest.approx(120 * 0.6, abs=2)


def test_requests_that_were_seen_to_recover_before_a_gap_keep_their_end():
    story = tenant_outage_before_a_restart(every=2, healthy_seconds=6)
    assert "back after 2 min" in story.text(story.to()[-1])
