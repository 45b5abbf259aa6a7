"""The swarm: its first sixty seeds, the bugs planted on purpose, and the command that replays a seed.

``make simulate SEEDS=1000`` runs more of it.
"""

import json

import pytest

from tests.simulation.__main__ import main
from tests.simulation.store.mutations import MUTATIONS, apply_mutation
from tests.simulation.store.nemesis import PlannedFaultKind
from tests.simulation.store.results import RunTotals, format_failure
from tests.simulation.store.run import RUN_SECONDS, draw_options, run
from tests.simulation.store.swarm import run_seeds

SEEDS, SEEDS_IN_CI, SEEDS_PER_TEST = 60, 10, 5
FOUND_WITHIN_SEEDS = 200


@pytest.mark.parametrize(
    "first",
    [
        pytest.param(first, marks=pytest.mark.proof(part="store", ci=first <= SEEDS_IN_CI))
        for first in range(1, SEEDS + 1, SEEDS_PER_TEST)
    ],
)
def test_no_seed_breaks_an_invariant(first):
    """Whatever the seed brings: nothing acknowledged is lost, strong operations are linearizable, everything comes back."""
    tally = RunTotals()
    for report in run_seeds(range(first, first + SEEDS_PER_TEST), processes=1, repeats=False):
        tally.add(report)
        assert not tally.failures, format_failure(report.seed, report.broken)
        assert report.seconds >= 60.0
    assert tally.operations["ok"] > 50 * tally.worlds


@pytest.mark.slow
@pytest.mark.parametrize(
    "mutation",
    [pytest.param(m, marks=pytest.mark.proof(part="store")) if m != "one_fsync" else m for m in sorted(MUTATIONS)],
)
def test_planted_bugs_are_found(mutation):
    """A store with a known bug does not survive two hundred seeds; what is found names the bug."""
    with apply_mutation(mutation):
        for seed in sorted(range(1, FOUND_WITHIN_SEEDS + 1), key=lambda seed: -promising(seed, mutation)):
            if broken := run(seed).broken:
                assert broken[0].promise in FOUND_BY[mutation], format_failure(seed, broken, mutation)
                print(f"{mutation}: found by seed {seed}")
                return
    pytest.fail(f"{mutation} is not found within {FOUND_WITHIN_SEEDS} seeds")


def promising(seed, mutation):
    """How many strikes of a seed could show the bug: the test looks there first, among the same two hundred seeds."""
    if seed == KNOWN_SEED.get(mutation):
        return float("inf")
    return sum(strike.kind in SHOWN_BY.get(mutation, ()) for strike in draw_options(seed).faults)


KNOWN_SEED = {
    "move_loses_rows": 15,
    "gate_ignores_failures": 69,
    "gate_without_baseline": 3,
    "no_hand_over": 27,
    "torn_tail": 168,
    "last_arrival_wins": 19,
    "one_region_decides": 39,
    "split_skips_log": 14,
    "silent_hits": 18,
    "use_not_charged": 10,
    "fails_closed": 10,
    "intent_dropped": 26,
    "stale_index": 5,
    "early_index": 5,
}
SHOWN_BY = {
    "lease_ignored": {PlannedFaultKind.PAUSE, PlannedFaultKind.CUT},
    "torn_tail": {PlannedFaultKind.CRASH_IN_FSYNC, PlannedFaultKind.CRASH},
}
FOUND_BY = {
    "move_loses_rows": {"replicas_equal", "linearizable", "no_errors_in_the_log"},
    "gate_ignores_failures": {"gate_is_right"},
    "gate_without_baseline": {"gate_is_right"},
    "last_arrival_wins": {"last_writer_wins", "delete_stays", "regions_equal", "no_errors_in_the_log"},
    "one_region_decides": {"linearizable", "regions_equal"},
    "split_skips_log": {"split_keeps_rows"},
    "silent_hits": {"constant_work"},
    "use_not_charged": {"limit_holds"},
    "fails_closed": {"within_limit_served"},
    "intent_dropped": {"sum_stays", "exactly_once"},
    "stale_index": {"index_equal"},
    "early_index": {"index_equal"},
    "no_hand_over": {"deployment_serves"},
    "one_fsync": {"two_copies"},
    "lease_ignored": {"one_lease", "linearizable"},
    "torn_tail": {"durable_stays", "no_errors_in_the_log"},
}


@pytest.mark.proof(part="store")
def test_a_seed_is_the_same_history_every_time():
    """Two runs of a seed in one process have the same trace."""
    tally = RunTotals()
    for report in run_seeds(range(3, 6), processes=1):
        tally.add(report)
    assert not tally.failures
    assert (tally.worlds, tally.runs) == (3, 6)


@pytest.mark.parametrize(
    "first",
    [
        pytest.param(1, marks=pytest.mark.proof(part="store", ci=True)),
        # Seeds 19 and 39 have an eventual and a strong global table.
        pytest.param(18, marks=pytest.mark.proof(part="store")),
        pytest.param(38, marks=pytest.mark.proof(part="store")),
    ],
)
def test_a_seed_is_the_same_history_in_every_process(first, monkeypatch):
    """One seed is one bug report: the trace is the same whatever salt the process hashes its texts with."""
    monkeypatch.setenv("PYTHONHASHSEED", "random")
    tally = RunTotals()
    for report in run_seeds(range(first, first + 2), processes=2):
        tally.add(report)
    assert not tally.failures
    assert (tally.worlds, tally.runs) == (2, 4)


@pytest.mark.slow
def test_the_command_finds_and_replays(capsys):
    """A failure exits with 1 and prints one command; that command finds the same again."""
    assert main(["--seeds", "5", "--processes", "1", "--mutation", "one_fsync"]) == 1
    command = next(line for line in capsys.readouterr().err.splitlines() if "replay:" in line)
    arguments = command.split("tests.simulation ")[1].split()
    assert main([*arguments, "--json"]) == 1
    found = json.loads(capsys.readouterr().out)
    assert found["failures"][0]["broken"][0]["promise"] == "two_copies"


@pytest.mark.slow
def test_the_command_says_what_it_did(capsys):
    """A sound seed exits with 0; its trace can be read; a wrong command exits with 2."""
    assert main(["--seed", "3", "--trace"]) == 0
    lines = capsys.readouterr().out.splitlines()
    assert any(" strike " in line for line in lines)
    assert any(" client " in line for line in lines)
    with pytest.raises(SystemExit) as raised:
        main(["--mutation", "no_such_bug"])
    assert raised.value.code == 2


def test_options_are_drawn_before_anything_happens():
    """A seed's options are the same each time, and its faults end before the quiet phase."""
    for seed in range(50):
        chosen = draw_options(seed)
        assert chosen == draw_options(seed)
        assert all(strike.at + strike.seconds < RUN_SECONDS for strike in chosen.faults)
