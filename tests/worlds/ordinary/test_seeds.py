"""The promises hold for a dead host, a growing overload, locked-out tenants and a caller over its quota."""

import pytest

from tests.worlds.ci_seeds import CI_ORDINARY_SEEDS
from tests.worlds.ordinary.generate import PLOTS
from tests.worlds.search import ORDINARY
from tests.worlds.writers.checking import assert_promises_hold


@pytest.mark.proof(part="worlds", ci=True)
def test_the_chosen_worlds_of_ordinary_life_keep_the_promises():
    assert_promises_hold(CI_ORDINARY_SEEDS, ORDINARY)


@pytest.mark.proof(part="worlds")
def test_six_rounds_of_worlds_of_ordinary_life_keep_the_promises():
    assert_promises_hold(range(6 * len(PLOTS)), ORDINARY)
