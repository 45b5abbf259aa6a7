"""Test the deployment gate in simulation: run a new version in one zone, and check the gate's decision (shell).

The gate compares the probe results of a new software version with those of the old one, and decides to promote it, roll
it back or hold. The seed chooses one of four trials: the new version is good, loses requests or is slow, or all
versions suffer an outage. A bad version is imitated by a network fault on that zone's routers.
"""

import asyncio
from bisect import bisect_left
from typing import Any

from cfa.deployments.gate.decision import Decision, GateInputs, GateQuery, GateResponse, decide
from cfa.statistics.versions import SLOT_SECONDS, VersionHistory
from cluster.faults.fault import Fault
from fivenines.practice.checkers.history import OperationKind, OperationOutcome
from fivenines.practice.simulated_store.world import World
from fivenines_core.wire import categories
from fivenines_core.wire.categories import LATENCY_BOUNDS_MS
from fivenines_core.wire.counts import BUCKETS
from fivenines_core.wire.series import FeedEntry, Reading, Series
from tests.simulation.store.clients import SLOTS, SimulatedClient
from tests.simulation.store.region_options import TABLE

ZONE = "az1"
GAP_SECONDS = 0.05
TIMEOUT_SECONDS = 30
ALLOWED_FAILURE_RATIO = 0.0001
_FAULT = "version on trial"
_CANDIDATE_ROUTERS = {"from": {"zone": ZONE, "role": "router"}, "to": {"role": "node"}}
TRIALS: dict[str, tuple[dict[str, Any] | None, Decision]] = {
    "a good version": (None, "promote"),
    "a version that loses requests": ({**_CANDIDATE_ROUTERS, "kind": "drop", "probability": 0.2}, "roll_back"),
    "a slow version": ({**_CANDIDATE_ROUTERS, "kind": "delay", "ms": 200}, "roll_back"),
    "an outage of all versions": (
        {**_CANDIDATE_ROUTERS, "from": {"role": "router"}, "kind": "drop", "probability": 0.2},
        "hold",
    ),
}
"""For each trial: the fault that starts with the new version, and the correct decision."""


async def run_trial(world: World, client: SimulatedClient) -> None:
    """Run the trial that the seed chooses. Its fault is removed once the gate has decided."""
    name = world.rng_for("trial").choice(list(TRIALS))
    fault, expected = TRIALS[name]
    if fault is not None:
        world.faults.add(_FAULT, Fault.model_validate(fault))
    result = await _poll_gate(world, client)
    world.faults.remove(_FAULT)
    summary = f"{name}: {result.decision}, {result.reason}"
    world.note("gate", summary)
    if result.decision != expected:
        world.verdict.record_violation("gate_is_right", asyncio.get_running_loop().time(), summary)


async def _poll_gate(world: World, client: SimulatedClient) -> GateResponse:
    """Send probes and poll the gate as a pipeline would, until it decides something other than hold or time is up."""
    history, zones = VersionHistory(), world.config.zones
    async with asyncio.TaskGroup() as probes:
        for _ in range(TIMEOUT_SECONDS // SLOT_SECONDS):
            for number in range(round(SLOT_SECONDS / GAP_SECONDS)):
                probes.create_task(_probe(world, client, zones[number % len(zones)], history))
                await asyncio.sleep(GAP_SECONDS)
            at = world.wall_clock()
            inputs = GateInputs(at=at, sources=history.counts(None, at), allowed=ALLOWED_FAILURE_RATIO)
            result = decide(GateQuery(version="new", bake=15), inputs)
            if result.decision != "hold":
                break
    return result


async def _probe(world: World, client: SimulatedClient, zone: str, history: VersionHistory) -> None:
    """Send one read through a zone, and add its outcome and latency to the gate's history as a canary would."""
    began, source = world.wall_clock(), categories.Source.CANARY
    read = await client.perform(OperationKind.READ, f"probe {int(began)}", SLOTS[0], zone)
    good = read.outcome is OperationOutcome.OK
    at = world.wall_clock()
    bucket = bisect_left(LATENCY_BOUNDS_MS, (at - began) * 1000)
    series = Series(
        source=source, host=zone, zone=zone, operation=categories.OperationClass.STRONG_READ, resource=TABLE,
        software_version="new" if zone == ZONE else "old",
    )  # fmt: skip
    counts = {categories.Outcome.SUCCESS if good else categories.Outcome.SERVER_FAULT: 1}
    # A histogram that holds this one read, or nothing if it failed.
    latency = tuple(int(good and index == bucket) for index in range(BUCKETS))
    reading = Reading(series=series, at=int(began), counts=counts, latency=latency)
    history.ingest(FeedEntry(cursor=0, received_at=at, host=zone, zone=zone, source=source, readings=(reading,)), at)
