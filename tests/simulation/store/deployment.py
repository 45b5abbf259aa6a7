"""Simulate a rolling deployment at the end of a run, and check that no request fails during it (shell).

Each zone in turn is drained of traffic, restarted and given traffic again.
"""

import asyncio

from fivenines.practice.checkers.history import OperationKind, OperationOutcome
from tests.simulation.store import gating
from tests.simulation.store.clients import SLOTS, SimulatedClient
from tests.simulation.store.driven_world import DrivenWorld

DEPLOYMENT_PROBABILITY = 0.1
"""The fraction of runs that end with a deployment."""
GAP_SECONDS = 0.04
DRAIN_SECONDS = 0.5
READY_SECONDS = 30.0
BAKE_SECONDS = 1.0


async def maybe_deploy(world: DrivenWorld, client: SimulatedClient) -> None:
    """Test the deployment gate and then deploy under open-loop traffic, if the seed selects a deployment."""
    if world.verdict.broken or world.rng_for("has deployment").random() >= DEPLOYMENT_PROBABILITY:
        return
    await gating.run_trial(world, client)
    serving = list(world.config.zones)
    async with asyncio.TaskGroup() as tasks:
        traffic = tasks.create_task(_send_traffic(world, client, serving, tasks))
        for zone in world.config.zones:
            serving.remove(zone)
            await asyncio.sleep(DRAIN_SECONDS)
            world.note("deployment", f"{zone} is restarted")
            await world.restart(zone)
            if (reason := await _wait_until_ready(world, zone)) is not None:
                world.verdict.record_violation(
                    "deployment_ends", asyncio.get_running_loop().time(), f"{zone}: {reason}"
                )
                break
            serving.append(zone)
            await asyncio.sleep(BAKE_SECONDS)
        traffic.cancel()


async def _wait_until_ready(world: DrivenWorld, zone: str) -> str | None:
    """Wait for the zone to be ready; return None once it is, or the reason why it is not on timeout."""
    for _ in range(round(READY_SECONDS / GAP_SECONDS)):
        connected = len(world.network.links_of(zone)) == len(world.zones) - 1
        reason = world.zones[zone].process.admin.unready() if connected else "not connected"
        if reason is None:
            break
        await asyncio.sleep(GAP_SECONDS)
    return reason


async def _send_traffic(
    world: DrivenWorld, client: SimulatedClient, serving: list[str], tasks: asyncio.TaskGroup
) -> None:
    rng = world.rng_for("deployment")

    async def send_one() -> None:
        kind = rng.choice((OperationKind.PUT, OperationKind.READ))
        key = f"deployed {rng.randrange(8)}"
        zone = rng.choice(serving)
        operation = await client.perform(kind, key, SLOTS[0], zone)
        if operation.outcome is not OperationOutcome.OK:
            world.verdict.record_violation(
                "deployment_serves", operation.returned_at, f"a planned stop failed {operation}"
            )

    while True:
        tasks.create_task(send_one())
        await asyncio.sleep(rng.expovariate(1 / GAP_SECONDS))
