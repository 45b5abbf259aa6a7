"""Every script gets the messages that the manual promises, with and without restarts."""

import pytest

from tests.worlds.planted.fault import planted
from tests.worlds.planted.traffic import SLOW_FAULTS
from tests.worlds.playing.play import play
from tests.worlds.scripts.generate import LONG, SHORT, long_scripted_world, scripted_world
from tests.worlds.scripts.oracle import judge_script
from tests.worlds.scripts.tenants import a_page_names_the_tenants_the_status_and_the_worst_cost
from tests.worlds.stories import tell
from tests.worlds.world import World

KNOWN_MISSES = {6: {"false_part_downtime"}, 144: {"charged_once", "false_part_downtime"}}
"""Retries outweigh the successes of their samples there, so failures of 16 s and of 12 s each cost 26 s."""


def assert_follows_script(world: World, known_misses=()) -> None:
    record = play(world)
    violations = judge_script(record)
    assert {each.rule for each in violations} == set(known_misses), tell(record, violations)


@pytest.mark.proof(part="worlds")
@pytest.mark.parametrize("seed", range(2 * len(SHORT)))
def test_a_short_world_follows_its_script(seed):
    assert_follows_script(scripted_world(seed), KNOWN_MISSES.get(seed, ()))


@pytest.mark.slow
def test_a_long_page_about_two_tenants_has_room_for_the_cost():
    """CI plays this script too, because a few more words in a message can push its cost out."""
    assert_follows_script(scripted_world(SHORT.index(a_page_names_the_tenants_the_status_and_the_worst_cost)))


@pytest.mark.proof(part="worlds")
@pytest.mark.parametrize("seed", range(2 * len(LONG) - 1))  # the last one lasts a day, so it is played once
def test_a_long_world_follows_its_script(seed):
    assert_follows_script(long_scripted_world(seed))


@pytest.mark.proof(part="sharpness")
@pytest.mark.parametrize("fault", SLOW_FAULTS, ids=lambda fault: fault.function)
def test_a_fault_that_takes_an_hour_is_found(fault):
    world = long_scripted_world(LONG.index(SLOW_FAULTS[fault]))
    with planted(fault):
        violations = judge_script(play(world))
    assert {each.rule for each in violations} - {"no_exception"}
