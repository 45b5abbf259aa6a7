"""Virtual clocks reach every module, whenever it was imported."""

import time

from fivenines.practice.simulated_store.clock_patching import patched_clocks


def test_a_module_imported_during_one_simulation_follows_the_next_and_then_the_real_clock():
    with patched_clocks(lambda: 1.0, lambda: 10.0):
        from time import monotonic

        assert monotonic() == 1.0
    with patched_clocks(lambda: 2.0, lambda: 20.0):
        assert monotonic() == 2.0
    assert time.monotonic() <= monotonic() <= time.monotonic()
