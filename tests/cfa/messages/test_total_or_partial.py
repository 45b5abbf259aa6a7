"""A message calls a failure total or partial by the service's own probes, whichever rule fired."""

from dataclasses import replace

import msgspec
import pytest

from cfa.incidents.incident import Incident
from cfa.messages.compose import compose, describe_incident
from cfa.messages.message import MessageContext
from cfa.migrations.readers.incidents import upgrade_incident
from fivenines_core.model.formatting import local_time
from tests.cfa.detectors.checks.story import Story, down
from tests.cfa.messages.scenarios import CONSOLE
from tests.cfa.world import START, ZONES

SHOP = down("shop")
TOTAL, PARTIAL = "shop: HTTP 500 on GET /", "shop: intermittent HTTP 500 on GET /"


def every_third(probe):
    return probe.second % 3 == 0


def clock(second):
    return local_time(START + second, "UTC", START)


def current(story, **changes):
    """Return the message about the page as it would be now."""
    incident = next(incident for incident in story.evaluator.incidents() if incident.severity == "page")
    return describe_incident(replace(incident, **changes), MessageContext(CONSOLE), START + story.second)


def after_a_blip(gap, **options):
    """Return a story in which a blip of 8 s was followed, ``gap`` seconds later, by an outage of a minute."""
    story = Story({"shop": {"page_after": "30s"}}, **options)
    story.run(8, SHOP)
    story.run(gap)
    story.run(60, SHOP)
    assert story.sent[0].incident.reason == "partial_failure"
    return story


@pytest.mark.slow
@pytest.mark.parametrize("locations", [ZONES[:1], ZONES])
@pytest.mark.parametrize("gap", [35, 52])
def test_an_outage_after_a_blip_is_down_from_its_own_start(gap, locations):
    story = after_a_blip(gap, locations=locations)
    story.restart()
    assert current(story).title == TOTAL
    assert current(story).lead.startswith(f"Down since {clock(8 + gap)} (1 min")
    story.run(10)
    assert current(story).title == TOTAL
    story.run(100)
    assert current(story).is_all_clear
    assert f"from {clock(8 + gap)} to {clock(68 + gap)}" in current(story).lead
    assert "intermittent" not in current(story).text


def test_a_healthy_check_does_not_make_the_outage_of_another_partial():
    story = Story({"shop": {"page_after": "30s", "checks": ["http://shop.example/a", "http://shop.example/b"]}})
    story.run(70, lambda probe: probe.check == "shop-a" and not 8 <= probe.second < 45)
    (page,) = story.sent
    assert (page.incident.reason, page.incident.evidence.share) == ("partial_failure", 1.0)
    assert compose(page, MessageContext(CONSOLE)).lead.startswith(f"Failing since {clock(45)}")


@pytest.mark.slow
def test_a_stray_failure_leaves_an_outage_total_and_lasting_ones_do_not():
    story = after_a_blip(35)
    story.run(10, lambda probe: probe.second == 108)
    assert current(story).title == TOTAL
    story.run(90, every_third)
    assert current(story).title == PARTIAL


@pytest.mark.slow
def test_a_partial_failure_stays_partial_through_short_runs_and_after_its_end():
    story = Story({"shop": {"page_after": "30s"}})
    story.run(70, every_third)
    story.run(5, SHOP)
    assert (current(story).title, current(story).lead[:30]) == (PARTIAL, "39 % of probes have failed sin")
    story.run(100)
    assert "intermittent HTTP 500" in current(story).text


def test_a_partial_failure_that_fires_in_a_short_run_is_partial_from_its_next_failure():
    story = Story({"shop": {"page_after": "30s"}})
    story.run(65, lambda probe: probe.second in (0, 10, 20, 40, 59, 60, 63))
    assert current(story).title == PARTIAL


def test_the_incidents_reason_decides_only_for_records_of_older_releases():
    story = Story({"shop": {}})
    story.run(60, every_third)
    assert current(story, reason="down").title == PARTIAL
    titles = []
    for reason in ("down", "partial_failure"):
        stored = msgspec.json.decode(msgspec.json.encode(replace(story.sent[0].incident, reason=reason)))
        del stored["affected"][0]["down_since"]
        upgrade_incident(stored)
        titles.append(current(story, affected=Incident.from_json(stored).affected, reason=reason).title)
    assert titles == [TOTAL, PARTIAL]
