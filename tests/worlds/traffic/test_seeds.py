"""The promises hold in the worlds with traffic."""

import pytest

from tests.worlds.ci_seeds import CI_TRAFFIC_SEEDS
from tests.worlds.coverage import worlds_by_rule
from tests.worlds.playing.play import play
from tests.worlds.search import FAULT_TWINS, TRAFFIC, TRAFFIC_TWINS, search, story
from tests.worlds.traffic.generate import PLOTS
from tests.worlds.traffic.oracle import TRAFFIC_RULES, examine_traffic
from tests.worlds.twins.earlier_faults import PAIRS

KNOWN_MISSES = {159: {"missing_part_downtime"}}
"""There, a few requests stand for the minute of silence after them, and a scrape does not say which slot they were in."""


def assert_promises_hold(seeds, *, worlds_for_each_rule: int) -> None:
    verdicts = []
    for seed in seeds:
        verdicts.append(examine_traffic(play(TRAFFIC.generate(seed))))
        broken = verdicts[-1].violations
        if seed in KNOWN_MISSES:
            assert {each.rule for each in broken} == KNOWN_MISSES[seed]
        elif broken:
            pytest.fail(story(seed, broken[0], TRAFFIC), pytrace=False)
    counts = worlds_by_rule(verdicts, TRAFFIC_RULES)
    assert counts.keys() == set(TRAFFIC_RULES), "a rule is missing from the list in oracle.py"
    rarely_tested = {rule: count for rule, count in counts.items() if count < worlds_for_each_rule}
    assert not rarely_tested, "choose the seeds again (see ci_seeds.py), or let the generator make such worlds"


@pytest.mark.proof(part="worlds", ci=True)
def test_the_chosen_worlds_keep_the_promises_and_test_every_rule():
    assert_promises_hold(CI_TRAFFIC_SEEDS, worlds_for_each_rule=1)


@pytest.mark.proof(part="worlds")
def test_two_hundred_worlds_keep_the_promises_and_test_every_rule():
    assert_promises_hold([*range(200), 2388], worlds_for_each_rule=1)


@pytest.mark.proof(part="twins")
def test_a_further_source_lowers_no_downtime_and_delays_no_page():
    for seed, violations in search(range(len(PLOTS)), TRAFFIC_TWINS):
        if violations:
            pytest.fail(story(seed, violations[0], TRAFFIC_TWINS), pytrace=False)


@pytest.mark.proof(part="twins")
def test_an_earlier_fault_hides_no_page_and_changes_no_other_tenants_figure():
    for seed, violations in search(range(len(PAIRS)), FAULT_TWINS):
        if violations:
            pytest.fail(story(seed, violations[0], FAULT_TWINS), pytrace=False)
