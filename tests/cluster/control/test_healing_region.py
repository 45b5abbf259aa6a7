"""Healing in a small region over real sockets and files: a node dies, and its groups become whole without it."""

import asyncio
import time
from pathlib import Path

import msgspec
import pytest

from cluster.config import HealingConfig
from cluster.contract.messages import Hosting, HostReplica
from cluster.control import catalogue
from cluster.control.balancing import UNEVEN
from cluster.node import autoadmin, hosting
from cluster.replication.membership import Member
from cluster.replication.roles import Kept
from tests.cluster.conftest import MakeRegion
from tests.cluster.small_region import QUICK, Region
from tests.timing import stopwatch

HEALING = HealingConfig(dead_after_seconds=0.6, rebuild_after_seconds=0.4)


@pytest.fixture
async def region(make_region: MakeRegion) -> Region:
    region = make_region(healing=HEALING, timing=QUICK)
    await region.start()
    return region


def leads(region: Region) -> dict[str, str]:
    """Each led group's leader."""
    return {
        group.name: node.name
        for zone in region.zones.values()
        for node in zone.components.nodes().values()
        for group in node.groups.values()
        if group.leads()
    }


def members(region: Region, group: str) -> list[tuple[str, bool]]:
    """The members of a group as its leader has them, and which are log replicas."""
    leader = leads(region).get(group)
    for zone in region.zones.values():
        if leader is not None and (node := zone.components.node(leader)) is not None:
            return [(m.node, m.log_only) for m in node.groups[group].replica.members]
    return []


async def until(condition: object, seconds: float = 12.0) -> float:
    """Wait for a condition; how long it took."""
    began = time.monotonic()
    async with asyncio.timeout(seconds):
        while not condition():  # type: ignore[operator]
            await asyncio.sleep(0.02)
    return time.monotonic() - began


async def canary_groups(region: Region) -> list[str]:
    table = await region.table()
    return [f"{table.id}/{partition.id}" for partition in table.partitions]


@pytest.mark.slow
async def test_a_dead_node_is_replaced_by_log_replicas_and_then_rebuilt_elsewhere(region: Region) -> None:
    """Its groups have three logs within seconds, three storage replicas soon after, and every write is where it should be."""
    for n in range(30):
        await region.insist(f"k{n}", f"v{n}")
    groups = await canary_groups(region)
    await region.zones["az3"].components.stop("az3-node-1", crash=True)
    log_healed = await until(
        lambda: all(len(members(region, g)) == 3 and "az3-node-1" not in dict(members(region, g)) for g in groups)
    )
    for n in range(30, 60):
        await region.put(f"k{n}", f"v{n}")
    rebuilt = await until(lambda: all([log for _, log in members(region, g)] == [False] * 3 for g in groups))
    assert log_healed < 6
    assert rebuilt < 10
    for n in range(60):
        assert await region.get(f"k{n}") == f"v{n}"
        for zone in region.zones:
            assert await region.get(f"k{n}", zone=zone, strong=False) == f"v{n}"


@pytest.mark.slow
async def test_replicas_are_spread_again_after_a_node_has_come_back(
    region: Region, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Its zone's other nodes had taken its replicas; some move back, leaders too, and nothing is lost on the way."""
    monkeypatch.setattr(autoadmin, "BALANCE_SECONDS", 0.2)
    for n in range(30):
        await region.insist(f"k{n}", f"v{n}")
    groups, zone = await canary_groups(region), region.zones["az1"]

    def load(name: str) -> int:
        return sum(name in dict(members(region, group)) for group in groups)

    before = {name: load(name) for name in zone.components.nodes()}
    await zone.components.stop("az1-node-1", crash=True)
    await until(lambda: load("az1-node-1") == 0 and all(len(members(region, g)) == 3 for g in groups))
    await until(lambda: all([log for _, log in members(region, g)] == [False] * 3 for g in groups))
    await zone.components.start("az1-node-1")
    await until(
        lambda: (
            max(map(load, before)) - min(map(load, before)) < UNEVEN
            and all(len(members(region, g)) == 3 for g in groups)
        ),
        30.0,
    )
    for n in range(30):
        assert await region.get(f"k{n}") == f"v{n}"


@pytest.mark.slow
async def test_routes_follow_the_members(region: Region) -> None:
    """The catalogue names the nodes that hold the items now, and routers use them."""
    await region.insist("k", "v")
    moved = {p.id for p in (await region.table()).partitions if "az2-node-1" in p.replicas}
    assert moved
    await region.zones["az2"].components.stop("az2-node-1", crash=True)
    groups = await canary_groups(region)
    await until(
        lambda: (
            all([log for _, log in members(region, g)] == [False] * 3 for g in groups)
            and all("az2-node-1" not in dict(members(region, g)) for g in groups)
        )
    )

    async def named() -> bool:
        partitions = (await region.table()).partitions
        return all("az2-node-1" not in p.replicas and (p.epoch > 0 or p.id not in moved) for p in partitions)

    async with asyncio.timeout(8):
        while not await named():
            await asyncio.sleep(0.05)
    assert await region.get("k") == "v"


@pytest.mark.slow
async def test_a_node_with_a_new_disk_does_not_vote_and_is_rebuilt(region: Region, tmp_path: Path) -> None:
    """It is replaced like a dead node, rejoins as a learner, and no write is lost."""
    for n in range(20):
        await region.insist(f"k{n}", f"v{n}")
    groups = await canary_groups(region)
    components = region.zones["az1"].components
    await components.stop("az1-node-1", crash=True)
    for path in sorted((tmp_path / "az1-node-1").rglob("*"), reverse=True):
        path.rmdir() if path.is_dir() else path.unlink()
    await components.start("az1-node-1")
    node = components.node("az1-node-1")
    assert node is not None
    await until(lambda: all([log for _, log in members(region, g)] == [False] * 3 for g in groups))
    await until(lambda: all(g.kept is Kept.ITEMS for g in node.groups.values()))
    for n in range(20):
        assert await region.get(f"k{n}") == f"v{n}"


@pytest.mark.slow
async def test_a_planned_stop_costs_no_lease(make_region: MakeRegion) -> None:
    """Leadership is handed over before a node stops: writes go on within a fraction of a lease."""
    region = make_region()
    await region.start()
    await region.put("k", "v")
    groups = await canary_groups(region)
    stopped = min({leads(region)[g] for g in groups})
    zone = region.zones[stopped.split("-node-")[0]]
    await zone.components.stop(stopped, crash=False)
    waited = stopwatch()
    other = next(z for z in region.zones if z != zone.zone.name)
    for n in range(12):
        await region.put(f"k{n}", "w", zone=other)
    assert waited() < region.config.timing.lease_seconds / 2


@pytest.mark.slow
async def test_a_replica_of_the_catalogue_that_was_removed_while_away_is_dropped(
    make_region: MakeRegion, monkeypatch: pytest.MonkeyPatch
) -> None:
    """It never hears from a leader.

    Its zone is still ready, and it is dropped when autoadmin lists the current members.
    """
    region = make_region()
    await region.start()
    monkeypatch.setattr(hosting, "FORGOTTEN_SECONDS", 0.5)
    process = region.zones["az1"]
    await until(lambda: process.admin.unready() is None)
    founders = process._catalogue.partitions[0].replicas
    name, node = next((n, node) for n, node in process.components.nodes().items() if n not in founders)
    members = tuple(Member(founder, founder.split("-")[0]) for founder in founders)
    order = HostReplica(catalogue.GROUP, process._catalogue, Member(name, "az1", log_only=True), members, 1)
    assert isinstance(await node.replicas.host(order), Hosting)
    assert process.admin.unready() is None
    node.replicas.catalogue_is(founders, 2)
    assert catalogue.GROUP in node.groups, "it may yet be taught"
    await until(lambda: node.groups[catalogue.GROUP].silent_seconds() > 0.5)
    node.replicas.catalogue_is(founders, 1)
    assert catalogue.GROUP in node.groups, "what is said is not newer than what it knows"
    node.replicas.catalogue_is(founders, 2)
    assert catalogue.GROUP not in node.groups


@pytest.mark.slow
async def test_a_replica_that_knows_of_its_removal_is_dropped_without_word_from_a_leader(
    region: Region, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The leader that removed it may have lost office since, so the routes must suffice."""
    monkeypatch.setattr(hosting, "FORGOTTEN_SECONDS", 0.3)
    table = await region.table()
    partition = table.partitions[0]
    group = catalogue.group_of(table, partition)
    nodes = region.zones["az1"].components.nodes()
    name, node = next((n, node) for n, node in nodes.items() if n not in partition.replicas)
    learner = Member(name, "az1", log_only=True)
    order = HostReplica(group, table, learner, catalogue.members_of(partition), partition.epoch)
    assert isinstance(await node.replicas.host(order), Hosting)
    hosted = node.groups[group]
    await until(lambda: hosted.silent_seconds() > 0.3)
    node.replicas.drop_removed()
    assert group in node.groups, "it may yet be taught"
    removal = partition.epoch + 1
    hosted.replica._state.config_lsn = removal  # it was a member, and has learnt that it is none any more
    hosted.partition = msgspec.structs.replace(partition, epoch=removal)
    await until(lambda: group not in node.groups, 3.0)
