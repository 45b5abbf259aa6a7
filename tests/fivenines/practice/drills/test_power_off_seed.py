"""Two runs of a drill with the same seed draw the same probabilistic faults."""

import pytest

from canary.client.faults import Fault as CanaryFault
from canary.client.faults import Party
from canary.client.network import Network
from cluster.faults.fault import Fault
from cluster.faults.injection import FaultSet
from fivenines.practice.drills.run import with_seed
from fivenines.practice.drills.scenario import parse

DROP = {"kind": "drop", "from": "az1-router-1", "to": "az2-node-1", "probability": 0.5}


def losses(faults: FaultSet, sender: str = "az1-router-1", receiver: str = "az2-node-1") -> list[bool]:
    """Which of fifty messages are lost."""
    return [faults.fate(sender, receiver).lost for _ in range(50)]


def installed(**more: object) -> FaultSet:
    """A set with one drop."""
    faults = FaultSet({})
    faults.add("f1", Fault.model_validate(DROP | more))
    return faults


def test_the_same_seed_draws_the_same_sequence_and_another_seed_another() -> None:
    """Two processes, or two runs, with the same seed lose the same messages of a path."""
    assert losses(installed(seed=7)) == losses(installed(seed=7))
    assert losses(installed(seed=7)) != losses(installed(seed=8))
    assert 10 < sum(losses(installed(seed=0))) < 40


def test_other_paths_change_nothing() -> None:
    """What is drawn on one path does not depend on the traffic of another."""
    alone, busy = installed(seed=7), installed(seed=7)
    expected = losses(alone)
    losses(busy, "az2-node-1", "az1-router-1")
    assert losses(busy) == expected
    assert losses(alone, "az2-node-1", "az1-router-1") != expected


def test_a_fault_that_is_put_in_force_again_starts_again() -> None:
    """The second drill on the same stack draws what the first one drew."""
    faults = installed(seed=7)
    first = losses(faults)
    faults.remove("f1")
    faults.add("f2", Fault.model_validate(DROP | {"seed": 7}))
    assert losses(faults) == first


def test_errors_draw_from_the_seed_as_well() -> None:
    """An `error` with a probability strikes the same requests of a router."""

    def injected() -> list[int | None]:
        faults = FaultSet({})
        fault = {"kind": "error", "router": "az1-router-1", "probability": 0.5, "seed": 3}
        faults.add("f1", Fault.model_validate(fault))
        return [faults.error_for("az1-router-1", "standard", "read", "orders") for _ in range(50)]

    assert injected() == injected()
    assert {None, 500} == set(injected())


def test_a_canarys_drop_has_its_seed_too() -> None:
    """The canary's end of the path draws its own sequence from the same seed."""

    class Paths:
        """One router behind every address."""

        def party_at(self, _address: str) -> Party:
            """The router."""
            return Party("az1-router-1", "az1", "router")

    def lost(seed: int) -> list[bool]:
        fault = CanaryFault.model_validate(
            {"kind": "drop", "from": "az1-canary-1", "to": "az1-router-1", "probability": 0.5, "seed": seed}
        )
        network = Network(Party("az1-canary-1", "az1", "canary"), {"f": fault}, Paths())  # type: ignore[arg-type]
        return [network._effect("x", outbound=True).lost for _ in range(50)]

    assert lost(7) == lost(7)
    assert lost(7) != lost(8)


@pytest.mark.parametrize(("given", "used"), [("", 11), (", seed: 3", 3)])
def test_a_drill_gives_its_seed_to_faults_that_have_none(given: str, used: int) -> None:
    """Faults that are a matter of chance draw from `--seed`, unless the file says otherwise; others have no seed."""
    text = f"name: x\nfaults:\n  - {{kind: drop, from: a-router-1, to: b-node-1, probability: 0.1{given}}}\n  - {{kind: crash, zone: az1}}\n"
    chance, certain = with_seed(parse(text, "x.yaml"), 11).faults
    assert chance.fault.seed == used
    assert certain.fault.seed is None
