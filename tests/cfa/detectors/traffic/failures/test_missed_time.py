"""What Prometheus has kept of a time in which fivenines was off reaches the alerts."""

import pytest

from fivenines_core.model.formatting import duration
from tests.cfa.detectors.traffic.servers_story import ServersStory, Serves
from tests.cfa.world import START

USUAL, DEAD = Serves(10), Serves(10, failed=1.0)


@pytest.mark.parametrize("healthy_seconds", [0, 60])
def test_an_outage_that_is_over_is_a_closed_ticket(healthy_seconds):
    story = ServersStory().play(120, web=USUAL).miss((30, USUAL), (150, DEAD), (healthy_seconds, USUAL))
    assert story.play(60, web=USUAL).titles() == ["TICKET api: requests failed for 2 min 30 s"]


def test_an_outage_that_goes_on_is_dated_by_its_first_failures():
    story = ServersStory().play(120, web=USUAL).miss((30, USUAL), (210, DEAD)).play(40, web=DEAD)
    assert story.headings() == ["PAGE"]
    assert story.to()[0].incident.first_failure_at == pytest.approx(START + 150, abs=10)
    assert "no results" not in story.text(story.play(60, web=USUAL).to()[-1])


@pytest.mark.slow
@pytest.mark.parametrize("failed", [0.2, 0.9])
def test_an_outage_that_begins_in_unreadable_time_is_as_long_as_its_cost(failed):
    story = ServersStory().play(600, web=USUAL).catch_up(180, Serves(10, failed)).play(60, web=DEAD)
    assert story.to()[0].incident.first_failure_at == pytest.approx(START + 780 - 180 * failed, abs=2)
    all_clear = story.text(story.play(100, web=USUAL).to()[-1])
    assert f"back after {duration(180 * failed + 60)}" in all_clear
    assert f"Cost: down {duration(180 * failed + 60)}" in all_clear


@pytest.mark.slow
@pytest.mark.parametrize("failed", [0.2, 0.9])
def test_an_outage_that_ends_in_unreadable_time_is_as_long_as_its_cost(failed):
    story = ServersStory().play(600, web=USUAL).play(60, web=DEAD).catch_up(180, Serves(10, failed))
    all_clear = story.text(story.play(100, web=USUAL).to()[-1])
    assert f"back after {duration(60 + 180 * failed)}" in all_clear
    assert f"Cost: down {duration(60 + 180 * failed)}" in all_clear


@pytest.mark.slow
def test_tenants_that_recover_one_by_one_do_not_hide_an_earlier_outage():
    tenants = tuple(f"tenant-{number}" for number in range(60))
    usual = Serves(120, parts=tenants)
    # One tenant after another stops making requests, and so ends its part in the later outage.
    later = [(10, Serves(2 * count, failed=1.0, parts=tenants[:count])) for count in range(60, 10, -1)]
    story = ServersStory().play(120, web=usual)
    story.miss((30, usual), (120, usual._replace(failed=1.0)), (300, usual), *later, (60, usual))
    assert story.play(60, web=usual).headings() == ["TICKET", "TICKET"]
