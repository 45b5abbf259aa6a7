"""The saved worlds keep the promises, apart from the failures that their files name."""

import pytest

from tests.worlds.known_failures import KNOWN_FAILURES
from tests.worlds.play import play
from tests.worlds.saving import load, saved_names, what_breaks
from tests.worlds.search import TRIALS
from tests.worlds.stories import tell


@pytest.mark.proof(part="sharpness", ci=True)
@pytest.mark.parametrize("name", saved_names())
def test_a_saved_world_keeps_the_promises(name):
    saved = load(name)
    record = play(saved.world)
    violations = TRIALS[saved.trial].judge(record)
    broken = set(what_breaks(violations))
    assert broken <= set(saved.breaks), tell(record, violations)
    assert broken == set(saved.breaks), f"this works now, so correct `breaks` in saved/{name}.yaml"
    if saved.breaks:
        pytest.xfail(saved.about)


@pytest.mark.parametrize("name", KNOWN_FAILURES)
def test_a_known_failure_has_a_saved_world_that_still_shows_it(name):
    assert name in load(name).breaks, "if it is cured, take it out of known_failures.py"
