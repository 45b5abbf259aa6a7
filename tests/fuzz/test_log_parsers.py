"""A moment of what ``make fuzz`` does to the parsers of access logs."""

import pytest

from tests.collector.logs.lines.samples import SAMPLES
from tests.fuzz.log_parsers import check_mutated_lines


@pytest.mark.slow
@pytest.mark.parametrize("name", SAMPLES)
def test_mutated_lines_are_accounted_for_and_hide_no_failure(name: str) -> None:
    check_mutated_lines(seed=name, name=name)
