"""The promises about slow requests hold."""

from dataclasses import replace

import pytest

from tests.worlds.playing.play import play
from tests.worlds.search import SLOW
from tests.worlds.slow.generate import PLOTS
from tests.worlds.writers.checking import assert_promises_hold


@pytest.mark.proof(part="worlds", ci=True)
def test_one_round_of_slow_worlds_keeps_the_promises():
    """In seed 5046, the probe that confirms a recovery is the only fast request that the server counts."""
    assert_promises_hold([*range(len(PLOTS)), 5046], SLOW)


@pytest.mark.proof(part="worlds", ci=True)
def test_a_lost_page_and_an_early_all_clear_are_noticed():
    record = play(SLOW.generate(PLOTS.index(next(plot for plot in PLOTS if plot.__name__.endswith("eases")))))
    last = max(each.at for each in record.requests)
    early = [each._replace(at=each.at - 300) if each.at >= last - 1 else each for each in record.requests]
    assert {each.rule for each in SLOW.judge(replace(record, requests=[]))} == {"lost_page"}
    assert "false_all_clear" in {each.rule for each in SLOW.judge(replace(record, requests=early))}


@pytest.mark.proof(part="worlds")
def test_ten_rounds_of_slow_worlds_keep_the_promises():
    assert_promises_hold(range(10 * len(PLOTS)), SLOW)
