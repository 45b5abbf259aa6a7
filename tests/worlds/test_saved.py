"""The saved worlds keep the promises, apart from the failures that their files name."""

import pytest

from tests.worlds.playing.play import play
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
