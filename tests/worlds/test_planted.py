"""The worlds find faults that are planted in triage, delivery, votes, retries, reloads and downtime."""

import pytest

from tests.worlds import planted_downtime, planted_evidence
from tests.worlds.planted import FAULTS, Fault, planted
from tests.worlds.play import play

ALL_FAULTS = FAULTS | planted_evidence.FAULTS | planted_downtime.FAULTS
SEEDS = range(300)


def finds(seed: int, fault: Fault) -> bool:
    """Return whether a seed breaks a promise with the fault, and none without it."""
    generate, judge, _ = fault.trial
    with planted(fault):
        violations = judge(play(generate(seed)))
    # A fault that only raises an exception would say nothing about the rules.
    return any(each.rule != "no_exception" for each in violations) and not judge(play(generate(seed)))


@pytest.mark.proof(part="sharpness")
@pytest.mark.parametrize("name", ALL_FAULTS)
def test_a_planted_fault_is_found(name):
    fault = ALL_FAULTS[name]
    found = next((seed for seed in dict.fromkeys((fault.seed, *SEEDS)) if finds(seed, fault)), None)
    assert found is not None, f"none of {len(SEEDS)} seeds finds it: strengthen the generator or the oracle"
    print(f"seed {found} finds {name}")


def test_a_fault_whose_text_is_gone_is_refused():
    with pytest.raises(LookupError, match="update the fault"), planted(Fault("textwrap:dedent", "no such text", "")):
        pass
