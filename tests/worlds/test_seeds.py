"""The promises of paging hold in the worlds of many seeds."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.worlds.generate import generate
from tests.worlds.play import play
from tests.worlds.search import HEALTHY_TWINS, PROMISES, TEAMS, TWINS, search, story


def assert_promises_hold(seeds: range, trial=PROMISES, **limits) -> None:
    played = 0
    for seed, violations in search(seeds, trial, **limits):
        played += 1
        if violations:
            pytest.fail(story(seed, violations[0], trial), pytrace=False)
    assert played


@pytest.mark.parametrize("seed", range(4))
def test_a_few_seeds(seed):
    assert list(search(range(seed, seed + 1))) == [(seed, [])], f"see: python -m tests.worlds --seed {seed}"


def test_reloads_of_other_services_change_nothing():
    assert_promises_hold(range(1), TWINS)


@pytest.mark.proof(part="worlds", ci=True)
@pytest.mark.parametrize(
    ("trial", "seconds"), [(PROMISES, 32), (TEAMS, 8), (TWINS, 10)], ids=["promises", "teams", "twins"]
)
def test_the_seeds_of_a_minute(trial, seconds):
    assert_promises_hold(range(2000, 4000), trial, seconds=seconds)


@pytest.mark.proof(part="worlds")
def test_two_thousand_seeds():
    assert_promises_hold(range(2000), jobs=2)


@pytest.mark.proof(part="worlds")
def test_two_hundred_worlds_of_teams():
    assert_promises_hold(range(200), TEAMS, jobs=2)


@pytest.mark.proof(part="twins")
def test_two_hundred_twins():
    assert_promises_hold(range(200), TWINS, jobs=2)


@pytest.mark.proof(part="twins")
def test_a_hundred_flapping_services_with_further_healthy_checks():
    assert_promises_hold(range(100), HEALTHY_TWINS, jobs=2)


@pytest.mark.slow
def test_a_seed_sends_the_same_messages_in_every_process():
    code = "from tests.worlds.generate import generate\nfrom tests.worlds.play import play\n"
    code += "print([play(generate(seed)).requests for seed in range(3)])"
    root, environment = Path(__file__).parents[2], os.environ | {"PYTHONHASHSEED": "1"}
    other = subprocess.check_output([sys.executable, "-c", code], cwd=root, env=environment, text=True)
    assert other.strip() == str([play(generate(seed)).requests for seed in range(3)])
