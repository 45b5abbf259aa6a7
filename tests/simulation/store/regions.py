"""Several simulated regions of the store, the network between them, and one table replicated to all (shell)."""

import asyncio
import itertools
import random
from collections.abc import AsyncIterator
from contextlib import ExitStack, asynccontextmanager
from typing import Any, Literal

from cluster.config import TableConfig
from fivenines.practice.simulated_stack.regions import INTER_REGION_DELAY
from fivenines.practice.simulated_store.network import NetworkConditions
from fivenines.practice.simulated_store.runner import RunRecorder
from fivenines.practice.simulated_store.world import network_between
from tests.simulation.store.driven_world import DrivenWorld
from tests.simulation.store.region_options import TABLE, RegionOptions, build_config

NAMES = ("east", "west", "north")
Mode = Literal["eventual", "strong"]


class SimulatedRegions:
    """The regions of a multi-region run. Create it while a virtual-time event loop is running.

    With ``witness``, the last region votes on writes but serves no global table; ``serving`` names the other regions.
    The table has two partitions in the first region and one in the others, so no region can rely on another's layout.
    """

    def __init__(self, seed: int, recorder: RunRecorder, mode: Mode, *, count: int = 3, witness: bool = False) -> None:
        options = RegionOptions(nodes_per_zone=1)
        names = NAMES[:count]
        update = {"regions": names, "region": names[0], "witness": names[-1] if witness else None}
        config = build_config(options).model_copy(update=update)
        self.network = network_between(config, random.Random(f"{seed} between"), recorder.trace)
        self.network.conditions = NetworkConditions(usual=INTER_REGION_DELAY)
        self.worlds: dict[str, DrivenWorld] = {}
        for number, name in enumerate(names):
            table = TableConfig.model_validate({"name": TABLE, "partitions": 1 if number else 2, "global": mode})
            region_config = config.model_copy(update={"tables": (table,)}).in_region(name)
            # Each region of each run gets a different seed.
            self.worlds[name] = DrivenWorld(
                len(NAMES) * seed + number, recorder, region_config, self.network, archived=options.archived
            )
        self.zones = config.zones
        self.serving = [name for name in names if name != config.witness]

    async def start(self) -> None:
        """Start all regions, and wait until every zone is ready."""
        await asyncio.gather(*(world.start() for world in self.worlds.values()))
        async with asyncio.timeout(30):
            for zone in [zone for world in self.worlds.values() for zone in world.zones.values()]:
                while zone.process.admin.unready():
                    await asyncio.sleep(0.25)

    def close(self) -> None:
        """Close the databases of all regions."""
        for world in self.worlds.values():
            world.close()

    @asynccontextmanager
    async def powered_off(self, name: str) -> AsyncIterator[None]:
        """Cut a region's power for the duration of the block."""
        world = self.worlds[name]
        # In the trace, "strike" marks the start of a fault and "relief" its end.
        world.note("strike", f"{name} loses its power")
        await world.zones_off(*self.zones)
        yield
        world.note("relief", f"{name} has power")
        await asyncio.gather(*map(world.zone_on, self.zones))

    def cut(self, region: str, other: str) -> ExitStack:
        """Drop all traffic between two regions until the returned context is closed."""
        stack = ExitStack()
        note = self.worlds[region].note
        note("strike", f"{region} is cut off from {other}")
        stack.callback(note, "relief", f"{region} reaches {other}")
        for here, there in itertools.product(self.zones, repeat=2):
            stack.callback(self.network.break_link(f"{region}/{here}", f"{other}/{there}"))
        return stack

    def metric(self, region: str, name: str) -> list[float]:
        """Return every sample of a metric on the region's storage nodes."""
        registries = [
            node.metrics.registry.restricted_registry([name]) for node in self.worlds[region].nodes().values()
        ]
        return [sample.value for registry in registries for family in registry.collect() for sample in family.samples]

    async def scrub(self) -> list[dict[str, Any]]:
        """Compare each zone's items with those of the other regions now, and return the results."""
        zones = [zone for world in self.worlds.values() for zone in world.zones.values()]
        return [comparison for zone in zones for comparison in await zone.process.admin.region_scrubs(now=True)]
