"""A rolling deployment in a calm world: each zone is drained, stopped and started anew, and no request may fail (shell).

Where the files allow it, the zones first go back to a version that reads only the oldest format, and then forward again.
"""

import asyncio
import itertools

from cluster.contract.formats import NEWEST
from fivenines.simulation.checkers.history import Kind, Outcome
from fivenines.simulation.store import gating
from fivenines.simulation.store.clients import SLOTS, Client
from fivenines.simulation.store.world import World

SHARE = 0.1
"""Of the worlds that end with a deployment."""
GAP_SECONDS = 0.04
DRAIN_SECONDS = 0.5
READY_SECONDS = 30.0
BAKE_SECONDS = 1.0


async def roll(world: World, client: Client) -> None:
    """Put a version on trial, then deploy under open-loop traffic, if the seed says so."""
    if world.verdict.broken or world.draw("has deployment").random() >= SHARE:
        return
    await gating.trial(world, client)
    serving = list(world.config.zones)
    async with asyncio.TaskGroup() as tasks:
        traffic = tasks.create_task(_traffic(world, client, serving, tasks))
        for reads, zone in itertools.product(sorted({max(world.marks.values()), NEWEST}), world.config.zones):
            serving.remove(zone)
            await asyncio.sleep(DRAIN_SECONDS)
            world.note("deployment", f"{zone} gets a version that reads format {reads}")
            world.reads[zone] = reads
            await world.restart(zone)
            if (reason := await _unready(world, zone)) is not None:
                world.verdict.breaks("deployment_ends", asyncio.get_running_loop().time(), f"{zone}: {reason}")
                break
            serving.append(zone)
            await asyncio.sleep(BAKE_SECONDS)
        traffic.cancel()


async def _unready(world: World, zone: str) -> str | None:
    for _ in range(round(READY_SECONDS / GAP_SECONDS)):
        connected = len(world.network.links_of(zone)) == len(world.zones) - 1
        reason = world.zones[zone].process.admin.unready() if connected else "not connected"
        if reason is None:
            break
        await asyncio.sleep(GAP_SECONDS)
    return reason


async def _traffic(world: World, client: Client, serving: list[str], tasks: asyncio.TaskGroup) -> None:
    draw = world.draw("deployment")

    async def ask() -> None:
        kind, key = draw.choice((Kind.PUT, Kind.READ)), f"deployed {draw.randrange(8)}"
        zone = draw.choice(serving)
        operation = await client.ask(kind, key, SLOTS[0], zone)
        if operation.outcome is not Outcome.OK:
            world.verdict.breaks("deployment_serves", operation.returned_at, f"a planned stop failed {operation}")

    while True:
        tasks.create_task(ask())
        await asyncio.sleep(draw.expovariate(1 / GAP_SECONDS))
