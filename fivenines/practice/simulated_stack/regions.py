"""Configure and start one simulated stack per region, connected by a simulated network (shell)."""

import random
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import replace
from pathlib import Path

from cluster.config.topology import Topology
from fivenines.config import Config
from fivenines.config.regions import is_witness, region_configs
from fivenines.embedded import secrets
from fivenines.practice.drills.environment import DrillEnvironment
from fivenines.practice.simulated_stack.region import NetworkedRegion
from fivenines.practice.simulated_stack.simulated_stack import SimulatedStack, prepare_config
from fivenines.practice.simulated_store.network import NetworkConditions
from fivenines.practice.simulated_store.runner import RunRecorder
from fivenines.practice.simulated_store.world import network_between

INTER_REGION_DELAY = (0.005, 0.02)
"""The range of the one-way delay between regions, in seconds."""


def with_two_regions(config: Config) -> Config:
    """Return the configuration unchanged if it has several regions, or else a copy with two small regions."""
    if len(config.cluster.regions) > 1:
        return config
    small = {"routers_per_zone": 1, "nodes_per_zone": 1, "endpoints": config.cluster.endpoints[:1]}
    cluster = config.cluster.model_copy(update={"region": "east", "regions": ("east", "west"), **small})
    return config.model_copy(update={"cluster": cluster})


def prepare_regions(config: Config, folder: Path) -> list[tuple[Config, Topology]]:
    """Call :func:`prepare_config` for every region, with the secrets shared between them."""
    first, *others = region_configs(config.model_copy(update={"state_dir": folder})).values()
    for other in others:
        secrets.share(folder, other.state_dir)
    return [prepare_config(region, region.state_dir) for region in (first, *others)]


@asynccontextmanager
async def running_regions(
    configs: list[tuple[Config, Topology]], seed: int, recorder: RunRecorder
) -> AsyncIterator[DrillEnvironment]:
    """Run all regions for the duration of the block, and yield the drill environment of the first."""
    first_config, _ = configs[0]
    inter_region_network = network_between(first_config.cluster, random.Random(f"{seed} between"), recorder.trace)
    inter_region_network.conditions = NetworkConditions(usual=INTER_REGION_DELAY)
    environments = []
    async with AsyncExitStack() as running:
        for index, (config, topology) in enumerate(configs):
            region_seed = seed * len(configs) + index  # no two regions share a seed, even in runs with different seeds
            if is_witness(config):
                witness = NetworkedRegion(region_seed, recorder, config.cluster, inter_region_network)
                await witness.start()
                running.callback(witness.close)
            else:
                stack = SimulatedStack(config, topology, region_seed, recorder, inter_region_network)
                await stack.start()
                running.push_async_callback(stack.stop)
                environments.append(stack.drill_environment())
        yield replace(environments[0], others=tuple(environments[1:]))
