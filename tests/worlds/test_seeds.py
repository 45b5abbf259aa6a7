"""The promises of paging hold in the worlds of many seeds."""

import os
import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path

import pytest

from tests.worlds.ci_seeds import CI_SHARDS
from tests.worlds.coverage import RULES, worlds_by_rule
from tests.worlds.playing.play import play
from tests.worlds.plots.generate import generate
from tests.worlds.rules.oracle import examine
from tests.worlds.search import HEALTHY_TWINS, PROMISES, SHARED, TEAMS, TWINS, Trial, search, story

SHARD_SIZE = 50
OTHER_SEEDS = [seed for seed in range(1000) if not any(seed in shard for shard in CI_SHARDS)]


def in_shards(seeds, size: int = SHARD_SIZE) -> list:
    shards = [seeds[start : start + size] for start in range(0, len(seeds), size)]
    return [pytest.param(shard, id=f"{shard[0]}-{shard[-1]}") for shard in shards]


def assert_promises_hold(seeds: Iterable[int], trial: Trial = PROMISES) -> None:
    for seed, violations in search(seeds, trial):
        if violations:
            pytest.fail(story(seed, violations[0], trial), pytrace=False)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4))
def test_the_promises_hold_in_a_few_worlds(seed):
    assert_promises_hold([seed])


@pytest.mark.slow
def test_reloads_of_other_services_change_nothing_in_one_world():
    assert_promises_hold([0], TWINS)


@pytest.mark.proof(part="worlds", ci=True)
@pytest.mark.parametrize("seeds", CI_SHARDS, ids=["first", "second"])
def test_the_chosen_worlds_keep_the_promises_and_test_every_rule(seeds):
    verdicts = []
    for seed in seeds:
        verdicts.append(examine(play(generate(seed))))
        if broken := verdicts[-1].violations:
            pytest.fail(story(seed, broken[0]), pytrace=False)
    counts = worlds_by_rule(verdicts)
    assert counts.keys() == set(RULES), "a rule is missing from the list in coverage.py"
    rarely_tested = {rule: count for rule, count in counts.items() if count < 2}
    assert not rarely_tested, "choose the seeds again (see ci_seeds.py), or let the generator make such worlds"


@pytest.mark.proof(part="worlds")
@pytest.mark.parametrize("seeds", in_shards(OTHER_SEEDS))
def test_the_promises_hold_in_the_rest_of_a_thousand_worlds(seeds):
    assert_promises_hold(seeds)


@pytest.mark.proof(part="worlds")
def test_the_promises_hold_in_worlds_of_two_teams():
    assert_promises_hold(range(30), TEAMS)


@pytest.mark.proof(part="worlds")
@pytest.mark.parametrize("seeds", in_shards(range(100)))
def test_one_teams_actions_in_a_shared_incident_cost_the_other_nothing(seeds):
    assert_promises_hold(seeds, SHARED)


@pytest.mark.proof(part="twins")
@pytest.mark.parametrize("seeds", in_shards(range(60), 30))
def test_reloads_of_other_services_change_nothing(seeds):
    assert_promises_hold(seeds, TWINS)


@pytest.mark.proof(part="twins")
def test_further_healthy_checks_change_no_downtime():
    assert_promises_hold(range(30), HEALTHY_TWINS)


@pytest.mark.slow
def test_a_seed_sends_the_same_messages_in_every_process():
    code = "from tests.worlds.plots.generate import generate\nfrom tests.worlds.playing.play import play\n"
    code += "print([play(generate(seed)).requests for seed in range(3)])"
    root, environment = Path(__file__).parents[2], os.environ | {"PYTHONHASHSEED": "1"}
    other = subprocess.check_output([sys.executable, "-c", code], cwd=root, env=environment, text=True)
    assert other.strip() == str([play(generate(seed)).requests for seed in range(3)])
