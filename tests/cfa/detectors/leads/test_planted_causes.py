"""The first page names the cause that a story has planted, and nothing that is healthy."""

import pytest

from tests.cfa.detectors.leads.planted_causes import play


@pytest.mark.slow
@pytest.mark.parametrize("seed", [0, 7, 12, 24, 58])
def test_the_first_page_names_the_cause(seed):
    verdict = play(seed)
    assert verdict.names_cause, verdict.story
    assert not verdict.names_healthy, verdict.story


@pytest.mark.proof(part="alerts")
def test_nearly_all_of_200_pages_name_the_cause_and_nothing_healthy():
    verdicts = list(filter(None, map(play, range(1_000, 1_200))))
    missed = [each.story for each in verdicts if not each.names_cause]
    wrong = [each.story for each in verdicts if each.names_healthy]
    assert len(verdicts) >= 180
    assert len(missed) <= 0.05 * len(verdicts), "\n\n".join(missed)
    assert len(wrong) <= 0.01 * len(verdicts), "\n\n".join(wrong)
