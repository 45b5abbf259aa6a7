"""Probes that hang are reported at their timeout, after the good results that followed them, and still count."""

import pytest

from tests.cfa.detectors.checks.story import Story

TIMEOUT = 10


def hanging(seconds, hangs, locations=("az1",), page_after="30s"):
    """Return a story in which the probes for which ``hangs`` is true fail at their timeout."""
    story = Story({"shop": {"page_after": page_after, "within": f"{TIMEOUT}s"}}, locations=locations)
    story.failure_of = lambda _: {"reason": "timeout", "status": None, "total_ms": TIMEOUT * 1000.0}
    for second in range(seconds):
        for location in locations:
            readings = story.readings(second, location, lambda probe: None if hangs(probe) else False)
            if second >= TIMEOUT:
                readings += story.readings(second - TIMEOUT, location, lambda probe: hangs(probe) or None)
            story.deliver(location, readings)
        story.second += 1
    return story


def endings(story):
    return [incident.closed_reason for incident in story.evaluator.incidents()]


@pytest.mark.slow
@pytest.mark.parametrize("locations", [("az1",), ("az1", "az2", "az3")])
def test_blips_add_up_with_their_whole_length(locations):
    story = hanging(240, lambda probe: 10 <= probe.second % 80 < 26, locations)
    # Two blips have 15 s each between their failed probes. The third pages with its second timeout.
    assert story.messages()[0] == ("trigger", 181)
    assert endings(story).count("blip") == 2


def test_an_outage_is_announced_if_only_its_last_timeouts_show_that_it_was_long_enough():
    story = hanging(120, lambda probe: 10 <= probe.second < 45)
    assert sorted(endings(story)) == ["blip", "learned_late"]
    [message] = story.sent
    assert "shop was down for 35 s" in story.text(message)


def test_a_hang_shorter_than_page_after_stays_one_blip():
    story = hanging(120, lambda probe: 10 <= probe.second < 39)
    assert endings(story) == ["blip"]
    assert story.messages() == []


@pytest.mark.slow
def test_the_timeouts_of_one_location_do_not_prolong_an_outage_of_three():
    def hangs(probe):
        return 10 <= probe.second < (48 if probe.location == "az1" else 35)

    story = hanging(120, hangs, ("az1", "az2", "az3"))
    assert "learned_late" not in endings(story)
    assert story.messages() == []


def test_a_stray_timeout_after_the_recovery_does_not_prolong_a_blip():
    story = hanging(120, lambda probe: 10 <= probe.second < 36 or probe.second in (42, 44))
    assert endings(story) == ["blip"]
    assert story.messages() == []


@pytest.mark.slow
def test_a_short_hang_under_a_page_for_chronic_timeouts_is_no_ticket_of_its_own():
    def hangs(probe):
        return (probe.second < 100 and probe.second % 12 == 0) or 110 <= probe.second < 116

    story = hanging(150, hangs, page_after="3s")
    assert story.kinds() == ["trigger"]
    [incident] = story.evaluator.incidents()
    assert incident.affected[0].downtime_seconds == pytest.approx(9 + 6, abs=1)
