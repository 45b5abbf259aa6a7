"""The promises hold in the worlds with several writers."""

import pytest

from tests.worlds.ci_seeds import CI_WRITERS_SEEDS
from tests.worlds.saving import what_breaks
from tests.worlds.search import WRITERS, command_for, search


def assert_promises_hold(seeds) -> None:
    broken = [
        f"{command_for(seed, WRITERS)}: {', '.join(what_breaks(violations))}"
        for seed, violations in search(seeds, WRITERS)
        if violations
    ]
    if broken:
        pytest.fail("\n".join(broken), pytrace=False)


@pytest.mark.proof(part="worlds", ci=True)
def test_the_chosen_worlds_with_writers_keep_the_promises():
    assert_promises_hold(CI_WRITERS_SEEDS)


@pytest.mark.proof(part="worlds")
def test_a_hundred_worlds_with_writers_keep_the_promises():
    assert_promises_hold(range(100))


@pytest.mark.proof(part="worlds")
def test_the_worlds_with_rare_coincidences_keep_the_promises():
    assert_promises_hold([145, 1032, 1069, 1104, 1172, 1216, 1273, 1316, 1347, 1402])


@pytest.mark.proof(part="worlds")
def test_a_quiet_tenant_that_failed_first_pages_although_its_first_failure_was_not_found():
    assert_promises_hold([1320, 3054])


@pytest.mark.proof(part="worlds")
def test_the_timeouts_of_a_buffered_log_page_once_for_each_fault():
    assert_promises_hold([1498, 3000, 3086, 3188])


@pytest.mark.proof(part="worlds", ci=True)
def test_the_timeouts_that_a_partial_repair_leaves_hold_back_the_all_clear():
    assert_promises_hold([4156])


@pytest.mark.proof(part="worlds", ci=True)
def test_a_background_error_does_not_carry_a_late_writers_outage_out_of_its_mute():
    assert_promises_hold([4129])


@pytest.mark.proof(part="worlds", ci=True)
def test_a_further_improvement_does_not_restart_the_ten_minutes_after_which_a_rise_pages():
    assert_promises_hold([5163])
