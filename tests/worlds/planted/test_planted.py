"""The saved worlds find faults that are planted in triage, delivery, votes, retries, reloads, jobs and downtime."""

import inspect
import pkgutil

import pytest

from tests.worlds.planted import covering, delivery, downtime, evidence, follow_ups, traffic, words, writers
from tests.worlds.planted.fault import Fault, planted
from tests.worlds.playing.play import play
from tests.worlds.saving import load
from tests.worlds.search import TRIALS, WRITERS

ALL_FAULTS = delivery.FAULTS | evidence.FAULTS | downtime.FAULTS | follow_ups.FAULTS
ALL_FAULTS |= covering.FAULTS | words.FAULTS | traffic.FAULTS


@pytest.mark.proof(part="sharpness")
@pytest.mark.parametrize("name", ALL_FAULTS)
def test_a_planted_fault_is_found(name):
    """``test_saved.py`` shows that the same world passes without the fault."""
    saved = load(name)
    with planted(ALL_FAULTS[name]):
        violations = TRIALS[saved.trial].judge(play(saved.world))
    # A fault that only raises an exception would say nothing about the rules.
    assert {each.rule for each in violations} - {"no_exception", *saved.breaks}


@pytest.mark.proof(part="sharpness")
@pytest.mark.parametrize(("fault", "seed"), writers.SEEDS_BY_FAULT.items())
def test_the_worlds_with_writers_find_a_planted_fault(fault, seed):
    with planted(fault):
        violations = WRITERS.judge(play(WRITERS.generate(seed)))
    assert {each.rule for each in violations} - {"no_exception"}


def test_the_text_of_every_fault_is_still_in_its_function():
    """This tells within seconds of a rewrite what the proofs above would tell only after minutes."""
    gone = []
    for fault in (*ALL_FAULTS.values(), *writers.SEEDS_BY_FAULT):
        if inspect.getsource(pkgutil.resolve_name(fault.function)).count(fault.right) != 1:
            gone.append(fault)
    assert gone == []


def test_a_fault_whose_text_is_gone_is_refused():
    with pytest.raises(LookupError, match="update the fault"), planted(Fault("textwrap:dedent", "no such text", "")):
        pass
