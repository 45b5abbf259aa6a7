"""A failure that a new ``excluded`` leaves out ends as no longer monitored. One that goes on keeps its alert."""

import pytest

from tests.cfa.detectors.traffic.story import COUNTED, TrafficStory, failing

pytestmark = pytest.mark.slow

UNDIVIDED = {name: value for name, value in COUNTED.items() if name != "part"}
PREVIEW_FAILS = failing(1.0, part="preview")


def paged(counters, per_second=2.0, **timing):
    story = TrafficStory({"api": {"counters": counters}}, **{"every": 5} | timing)
    story.hosts = {"az1": 1.0}
    story.per_second = {"acme": 10, "birch": 8, "preview": per_second}
    story.play(60)
    while not story.pages():
        assert story.second < 1_000
        story.play(10, PREVIEW_FAILS)
    story.acknowledge()
    return story


def exclude(story, counters, host="preview"):
    story.restart({"api": {"counters": counters | {"excluded": f'host="{host}"'}}})


def ends(story):
    return [sent.incident.closed_reason for sent in story.to() if sent.notify == "resolve"]


@pytest.mark.parametrize(
    "counters", [COUNTED, UNDIVIDED, COUNTED | {"excluded": 'host="older"'}], ids=["parts", "whole", "second host"]
)
def test_an_excluded_failure_ends_within_a_minute_and_the_next_outage_has_its_own_page_and_all_clear(counters):
    story = paged(counters)
    exclude(story, counters)
    del story.per_second["preview"]
    story.play(60)
    assert ends(story) == ["no_longer_watched"]
    story.play(70, failing(0.3, part="acme"))
    assert len(story.pages()) == 2
    story.play(70)
    assert ends(story) == ["no_longer_watched", "recovered"]


@pytest.mark.parametrize("counters", [COUNTED, UNDIVIDED], ids=["parts", "whole"])
@pytest.mark.parametrize("timing", [{}, {"every": 60}, {"delay": 45}], ids=["prompt", "rare samples", "late"])
def test_a_failure_that_goes_on_keeps_its_alert_until_it_recovers(counters, timing):
    story = paged(counters, **timing)
    exclude(story, counters, "another")
    story.play(180, PREVIEW_FAILS)
    assert ends(story) == []
    story.play(240)
    assert ends(story) == ["recovered"]
    assert len(story.pages()) == 1


def test_a_quiet_tenant_that_still_fails_keeps_its_alert():
    story = paged(COUNTED, per_second=1 / 55)
    exclude(story, COUNTED, "another")
    story.play(300, PREVIEW_FAILS)
    assert ends(story) == []


def test_a_tenant_that_fails_in_bursts_keeps_its_alert():
    story = paged(COUNTED)
    for burst in range(3):
        if burst == 1:
            exclude(story, COUNTED, "another")
        story.per_second["preview"] = 0
        story.play(90)
        story.per_second["preview"] = 5
        story.play(10, PREVIEW_FAILS)
    assert ends(story) == []


def test_a_failing_server_that_holds_back_its_counts_is_waited_for():
    story = paged(COUNTED)
    exclude(story, COUNTED, "another")
    story.hosts = {"az2": 0.1}
    del story.per_second["preview"]
    story.play(90)
    assert ends(story) == []


def test_a_repair_at_a_reload_of_other_settings_is_a_recovery():
    story = paged(COUNTED)
    story.restart({"api": {"counters": COUNTED | {"parts_max": 50}, "runbook": "https://wiki.example/api"}})
    story.play(70)
    assert ends(story) == ["recovered"]


def test_an_old_failure_ends_as_soon_although_its_counts_have_been_joined():
    story = paged(COUNTED)
    story.play(1_800, PREVIEW_FAILS)
    exclude(story, COUNTED)
    del story.per_second["preview"]
    story.play(60)
    assert ends(story) == ["no_longer_watched"]
