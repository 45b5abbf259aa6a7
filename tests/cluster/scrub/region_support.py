"""Inspecting the replicas of a running region."""

import asyncio

from cluster.config import ScrubConfig
from cluster.control import catalogue
from cluster.scrub.digest import is_sound

NEVER = ScrubConfig(every_seconds=1e6, pages_every_seconds=1e6)
"""Scrubs only when a test says so (or damage is met)."""


def nodes(region):
    """Every storage node that is up, by name."""
    return {name: node for zone in region.zones.values() for name, node in zone.components.nodes().items()}


def holders(region, group):
    """The nodes that hold a group: the leader first."""
    found = [node for node in nodes(region).values() if group in node.groups]
    return sorted(found, key=lambda node: (not node.groups[group].leads(), node.name))


async def group_of(region, pk):
    """The group that holds a key of the canary table."""
    table = await region.table()
    return catalogue.group_of(table, catalogue.locate(table, pk.encode()))


async def eventually(condition):
    """Wait until it is so."""
    async with asyncio.timeout(20):
        while not condition():
            await asyncio.sleep(0.02)


def stored(node, group):
    """All rows of a group as a node has them, sound or not."""
    reader = node.items.snapshot_reader()
    try:
        rows, following = reader.rows(group, None)
        assert following is None
    finally:
        reader.close()
    return rows


def alike_and_sound(region, group):
    """Whether all replicas hold the same rows, each sound and where it belongs."""
    held = [stored(node, group) for node in holders(region, group)]
    return len(held) == 3 and held[0] == held[1] == held[2] and all(is_sound(row) for row in held[0])
