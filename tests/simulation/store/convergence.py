"""Check that the simulated store recovers after the last fault has ended (shell).

Every replication group (the three replicas of one partition) must elect a leader, all requests must be served, and the
replicas must hold identical items. If the run has an archive, a restore from it must give the same items too.
"""

import asyncio

from cluster.archive.damage import Damage
from cluster.archive.reading import rebuild
from cluster.replica.group import HostedGroup
from cluster.replication.membership import storage
from cluster.replication.roles import Kept
from cluster.storage.table import CorruptItem
from fivenines.practice.checkers.history import History, Operation, OperationKind, OperationOutcome
from fivenines.practice.simulated_store.world import InlineWorker, World
from tests.simulation.store.clients import SLOTS, SimulatedClient

GRACE_SECONDS = 10.0
"""Time allowed after the last fault, enough for a full restart, a lease expiry, an election and a leader search."""
TIMEOUT_SECONDS = 30.0
"""Time allowed, once requests are served again, to rebuild the last replica and for scrubs to repair corruption."""


async def check_recovery(world: World, history: History, client: SimulatedClient, *, keys: int, calm_at: float) -> None:
    """Check that the store has recovered since ``calm_at``, the time at which the faults ended.

    Finally, ``client`` reads each of the ``keys`` partition keys once more. Violations go into ``world.verdict``.
    """
    loop = asyncio.get_running_loop()
    for operation in history.operations:
        if operation.called_at >= calm_at + GRACE_SECONDS and operation.outcome not in _SERVED:
            world.verdict.record_violation("calm_serves", loop.time(), f"nothing is broken, and yet: {operation}")
    until = loop.time() + TIMEOUT_SECONDS
    while (problem := _find_replica_problem(world)) is not None and loop.time() < until:
        await asyncio.sleep(0.5)
    if problem is not None:
        world.verdict.record_violation("replicas_equal", loop.time(), problem)
    elif world.archive is not None:
        await _compare_with_archive(world)
    for number in range(keys):
        for kind, sk in [(OperationKind.RANGE, SLOTS[0]), *((OperationKind.READ, sk) for sk in SLOTS)]:
            operation = await client.perform(kind, f"k{number}", sk, world.config.zones[number % 3])
            _check_served(world, operation)


async def _compare_with_archive(world: World) -> None:
    """Check that the archive rebuilds the items that the replicas hold. Writes have ended, so it must catch up."""
    loop = asyncio.get_running_loop()
    until = loop.time() + TIMEOUT_SECONDS
    while (problem := await _find_archive_problem(world)) is not None and loop.time() < until:
        await asyncio.sleep(1.0)
    if problem is not None:
        world.verdict.record_violation("archive_equal", loop.time(), problem)


async def _find_archive_problem(world: World) -> str | None:
    assert world.archive is not None
    for node in world.nodes().values():
        for name, group in node.groups.items():
            if not group.leads():
                continue
            try:
                reference = await rebuild(world.archive, name, InlineWorker())
            except Damage as error:
                return f"the archive of {name} is damaged: {error}"
            if reference.lsn != group.replica.applied_lsn:
                return f"{name} is applied up to {group.replica.applied_lsn} and archived up to {reference.lsn}"
            # ``rows`` returns only the first page of about 1 MB, which is enough for a simulated partition.
            if reference.ordered() != node.items.rows(name, None)[0]:
                return f"{name}: the archive gives other items than {node.name} holds"
    return None


_SERVED = frozenset({OperationOutcome.OK, OperationOutcome.CONDITION_FALSE})


def _check_served(world: World, operation: Operation) -> None:
    if operation.outcome not in _SERVED:
        world.verdict.record_violation(
            "calm_serves", operation.returned_at, f"in the end a read is not answered: {operation}"
        )


def _find_replica_problem(world: World) -> str | None:
    """Return why the region has not recovered, or None if every group has a leader and three identical replicas."""
    nodes = world.nodes()
    if len(nodes) < len(world.zone_of):
        return f"nodes are down: {sorted(set(world.zone_of) - set(nodes))}"
    groups: dict[str, list[HostedGroup]] = {}
    for node in nodes.values():
        for name, group in node.groups.items():
            groups.setdefault(name, []).append(group)
    problems = (
        _find_membership_problem(world, name, replicas) or _find_data_difference(world, name, replicas)
        for name, replicas in groups.items()
    )
    return next((problem for problem in problems if problem), None)


def _storage_members(replicas: list[HostedGroup]) -> list[HostedGroup]:
    """Return the replicas that the leader lists as storage members of the group."""
    leader = next(group for group in replicas if group.leads())
    named = storage(leader.replica.members)
    return [group for group in replicas if group.node in named]


def _find_membership_problem(world: World, name: str, replicas: list[HostedGroup]) -> str | None:
    leader = next((group for group in replicas if group.leads()), None)
    if leader is None:
        return f"{name} has no leader"
    members = leader.replica.members
    # A recovered group has as many members as there are zones, and all of them store the items, not just the log.
    if not len(storage(members)) == len(members) == len(world.config.zones):
        return f"{name} is not whole: {members}"
    unhealthy = [
        group.node for group in _storage_members(replicas) if not group.replica.votes or group.kept is not Kept.ITEMS
    ]
    return f"{name} has no vote or no items on {unhealthy}" if unhealthy else None


def _find_data_difference(world: World, name: str, replicas: list[HostedGroup]) -> str | None:
    members = _storage_members(replicas)
    applied = {group.node: group.replica.applied_lsn for group in members}
    if len(set(applied.values())) > 1:
        return f"{name} is applied up to {applied}"
    try:
        rows = {group.node: world.nodes()[group.node].items.rows(name, None) for group in members}
    except CorruptItem as error:
        return f"{name} still has damaged rows, which no scrub has repaired: {error}"
    first = next(iter(rows.values()))
    return f"{name} has different items: {rows}" if any(other != first for other in rows.values()) else None
