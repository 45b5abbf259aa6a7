"""Drills in virtual time: the whole stack runs a scenario, and gets its verdict from the same code as live drills."""

from math import inf
from pathlib import Path

import pytest
from typer.testing import CliRunner

from fivenines.cli import app
from fivenines.config import Config
from fivenines.config import parse as configuration
from fivenines.practice.drills.scenario import Scenario, parse
from fivenines.practice.drills.start import builtin_names, load_builtin
from fivenines.practice.simulated_stack.drill import SimulatedDrillResult, simulate_drill
from fivenines.practice.simulated_stack.parallel import DrillJob, run
from fivenines.practice.simulated_stack.simulated_stack import prepare_config

SAMPLE = "router-fails-writes"
IN_CI = {"canary-host-sick", "leader-crash", "partition-no-quorum"}
"""CI also runs zone-power-off on real processes, and endpoint-dns-empty with two regions."""
FURTHER_PAGES = {"two-zones-dark": 1, "bad-deployment-gated": 1, "power-off-random": inf}
"""Two zones may count as one fault or two, the gate may be quicker than the page, and random faults are many."""
SHORT = """
name: short
faults: [{at: 1s, for: 4s, kind: error, router: az1-router-1, status: 500, probability: 0.5}]
expect: {incident: any}
"""


def simulate(scenario: Scenario, seed: int = 1) -> SimulatedDrillResult:
    """Run the drill without output."""
    return simulate_drill(scenario, Config(), seed=seed, progress=lambda _line: None)


@pytest.mark.slow
def test_a_scenario_passes_in_virtual_time() -> None:
    """It pages with the right scope in less than two simulated minutes."""
    found = simulate(load_builtin(SAMPLE))
    assert found.verdict.passed, found.verdict.reason
    assert found.verdict.pages == 1
    assert found.seconds < 120


def test_users_services_are_not_probed_in_virtual_time(tmp_path: Path) -> None:
    """They are not there, and would fail in every drill."""
    mine = "canary: {endpoints: [{name: mine, host: db.example}], checks: [{kind: tcp, name: mail, host: localhost, port: 25}]}"
    canary = prepare_config(configuration(mine, "mine.yaml"), tmp_path)[0].canary
    assert canary.checks == ()
    assert [endpoint.name for endpoint in canary.endpoints] == ["standard", "fips", "dualstack", "account"]


@pytest.mark.slow
def test_a_wrong_expectation_fails_and_names_the_command_that_replays_it(tmp_path: Path) -> None:
    """A drill in virtual time can fail, exits with 1, and says how to see the same again."""
    mine = tmp_path / "mine.yaml"
    mine.write_text(SHORT.replace("incident: any", "incident: {scope: {zone: az2}, within: 5s}"), encoding="utf-8")
    failed = CliRunner().invoke(app, ["drill", "run", "--file", str(mine), "--simulated", "--seed", "4"])
    assert failed.exit_code == 1, failed.output
    assert f"again: fivenines drill run --simulated --seed 4 --file {mine}" in failed.output


@pytest.mark.proof(part="drills")
def test_one_seed_is_one_history_in_every_process() -> None:
    """Two processes, whose sets and hashes are ordered differently, live through the same events at the same instants."""
    short = DrillJob(parse(SHORT, "short"), 1)
    one, other = (simulate.digest for _, simulate in run([short, short], Config(), processes=2))
    assert one == other


@pytest.mark.parametrize(
    "name",
    [
        pytest.param(name, marks=pytest.mark.proof(part="drills", ci=name in IN_CI))
        for name in builtin_names()
        if name != SAMPLE
    ],
)
def test_every_scenario_passes_in_virtual_time(name: str) -> None:
    """These are the remaining bundled scenarios. Each incident that is expected to page sends a page, and no other does."""
    scenario = load_builtin(name)
    found = simulate(scenario)
    assert found.verdict.passed, found.verdict.reason
    expected_pages = sum(expected.severity == "page" for expected in scenario.expect.expected)
    assert expected_pages <= found.verdict.pages <= expected_pages + FURTHER_PAGES.get(name, 0)
