"""Replace the lost members of the replication groups that this node leads (shell).

``cluster.control.healing`` decides each step, and explains the terms. This module carries the steps out, one at a time
per group, and changes membership through the group's own log. It reports the new members to autoadmin (the control
plane), which in turn broadcasts the health of the *fleet*, all storage nodes.
"""

import asyncio
import logging
from collections import Counter as Tally
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field

from prometheus_client import CollectorRegistry, Counter, Histogram
from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from cluster.config.topology import zone_of
from cluster.contract.messages import DropReplica, FleetNow, Hosting, HostReplica, MembersAre
from cluster.contract.store import Partition
from cluster.control import catalogue, healing
from cluster.control.healing import FleetNode, GroupState, HealingTimeouts, Move
from cluster.replica.group import HostedGroup
from cluster.replication.health import Health
from cluster.replication.membership import Member, names, storage
from cluster.replication.messages import Accepted, HandOver, StopTeaching, Teach
from cluster.transport.hub import Hub, NoAnswer, Unreachable

logger = logging.getLogger("cluster")

CHECK_SECONDS = 0.25
REPORT_SECONDS = 1.0
"""The interval at which new members are reported to autoadmin, until the catalogue has them."""
HOST_SECONDS = 2.0
RETRY_SECONDS = 2.0
"""The delay before an action that had no effect is repeated."""
DROP_AFTER_SECONDS = 15.0
"""The delay before a removed replica is dropped.

By then the membership change is durable in every item table (``cluster.node.housekeeping``).
"""
REFUSED_SECONDS = 5.0
"""How long a node that refused a replica is passed over."""
FLEET_SECONDS = 10.0
"""How long autoadmin's last broadcast is trusted. After that, every node counts as alive until it refuses a replica."""
HEALED_SECONDS = (1, 2, 3, 4, 5, 6, 7, 8, 10, 15, 20, 30, 60, 120, 300, 600)
"""The bucket bounds of the histograms of recovery times."""


class HealingMetrics(Collector):
    """The node's metrics about healing."""

    def __init__(self, registry: CollectorRegistry) -> None:
        self._states: dict[str, tuple[GroupState, float]] = {}
        self.log_healed = Histogram(
            "store_log_healed_seconds",
            "time from the last contact with a lost member until three members stored the log again",
            buckets=HEALED_SECONDS,
            registry=registry,
        )
        self.changes = Counter(
            "store_member_changes", "changes of a group's members or of their order", ["reason"], registry=registry
        )
        self.rebuilt = Histogram(
            "store_rebuilt_seconds",
            "time from the loss of a storage replica until there were three again",
            buckets=HEALED_SECONDS,
            registry=registry,
        )
        registry.register(self)

    def set_state(self, group: str, state: GroupState, degraded_seconds: float) -> None:
        """Record a led group's health, and how long it has had too few logs."""
        self._states[group] = (state, degraded_seconds)

    def forget(self, group: str) -> None:
        """Remove a group that this node no longer leads."""
        self._states.pop(group, None)

    def collect(self) -> Iterator[Metric]:
        """Yield the gauges for a scrape."""
        groups = GaugeMetricFamily("store_groups_by_state", "groups led by this node, by state", labels=["state"])
        tally = Tally(state for state, _ in self._states.values())
        for state in GroupState:
            groups.add_metric([state.value], tally[state])
        yield groups
        worst = max((seconds for _, seconds in self._states.values()), default=0.0)
        yield GaugeMetricFamily(
            "store_degraded_seconds", "the longest time that a led group has had too few logs", value=worst
        )


@dataclass(slots=True)
class _GroupProgress:
    """The state of one led group between two rounds. Times are the node's monotonic seconds."""

    learning: dict[str, Member] = field(default_factory=dict)
    """By node, the learners: new replicas that receive the log but are not members yet."""
    lacking_since: float | None = None
    """Since when the group has had too few storage replicas."""
    degraded_since: float | None = None
    """Since when too few members have stored the log."""
    reported_at: float = float("-inf")
    action: healing.Action | None = None
    """The last action, begun at ``acted_at``. It is not repeated within ``RETRY_SECONDS``."""
    acted_at: float = float("-inf")


class Healer:
    """Heals the groups that one node leads.

    ``nodes`` names all storage nodes of the region, and ``autoadmin`` those on which autoadmin may run. ``refuses``
    returns True while this node's disk rejects writes.
    """

    def __init__(
        self,
        node: str,
        *,
        hub: Hub,
        groups: Mapping[str, HostedGroup],
        nodes: tuple[str, ...],
        autoadmin: tuple[str, ...],
        patience: HealingTimeouts,
        clock: Callable[[], float],
        metrics: HealingMetrics,
        refuses: Callable[[], bool] = lambda: False,
    ) -> None:
        self._disk_is_failing = refuses
        self._node, self._hub, self._groups, self._clock, self._metrics = node, hub, groups, clock, metrics
        self._nodes, self._autoadmin, self._timeouts = nodes, autoadmin, patience
        self._progress: dict[str, _GroupProgress] = {}
        self._busy: dict[str, asyncio.Task[None]] = {}
        self._refused_until: dict[str, float] = {}
        self._fleet: dict[str, FleetNode] = {}
        self._fleet_at = float("-inf")
        self._moves: dict[str, Move] = {}

    def fleet_is(self, now: FleetNow) -> None:
        """Record the node health and the requested moves that autoadmin has broadcast."""
        self._fleet = {name: FleetNode(zone, alive, slow, groups) for name, zone, alive, slow, groups in now.nodes}
        self._fleet_at = self._clock()
        self._moves = {move[0]: Move(*move) for move in (now.move, *now.further_moves) if move is not None}

    def _move_of(self, group: str, at: float) -> Move | None:
        """Return the move that autoadmin requested for the group, unless its broadcast is stale."""
        return self._moves.get(group) if at - self._fleet_at < FLEET_SECONDS else None

    def fleet(self) -> Mapping[str, FleetNode]:
        """Return the last known health of every storage node. One that just refused a replica counts as dead."""
        at = self._clock()
        known = self._fleet if at - self._fleet_at < FLEET_SECONDS else {}
        # A node that a recent broadcast omits counts as dead. Without a recent broadcast, all nodes count as alive.
        fleet = {name: known.get(name) or FleetNode(zone_of(name), alive=not known) for name in self._nodes}
        refused = [name for name, until in self._refused_until.items() if until > at]
        return fleet | {name: FleetNode(fleet[name].zone, alive=False) for name in refused}

    async def run(self, paused: Callable[[], bool]) -> None:
        """Check the groups that this node leads periodically, until cancelled."""
        try:
            while True:
                await asyncio.sleep(CHECK_SECONDS)
                if not paused():
                    self._check_groups()
        finally:
            for task in self._busy.values():
                task.cancel()

    def _check_groups(self) -> None:
        at, fleet = self._clock(), None
        for name, group in list(self._groups.items()):
            health = group.replica.health(at) if group.leads() else None
            if health is None:
                self._forget(name)
                continue
            fleet = fleet if fleet is not None else self.fleet()
            self._check_group(group, health, fleet, at)
        for name in sorted(self._progress.keys() - self._groups.keys()):
            self._forget(name)

    def _forget(self, name: str) -> None:
        if self._progress.pop(name, None) is not None:
            self._metrics.forget(name)

    def _check_group(self, group: HostedGroup, health: Health, fleet: Mapping[str, FleetNode], at: float) -> None:
        progress = self._progress.setdefault(group.name, _GroupProgress())
        self._record_health(group, progress, healing.state(health, fleet, self._timeouts), health, at)
        self._report_members(group, progress, at)
        if group.name in self._busy:
            return
        situation = healing.Situation(
            leader=self._node,
            zones=order_of(group.partition),
            health=health,
            learning=progress.learning,
            fleet=self._places(group, health, fleet),
            lacking_seconds=at - progress.lacking_since if progress.lacking_since is not None else 0.0,
            patience=self._timeouts,
            refuses=self._disk_is_failing(),
            move=self._move_of(group.name, at),
        )
        action = healing.decide(situation)
        if action is not None and (action != progress.action or at - progress.acted_at > RETRY_SECONDS):
            progress.action, progress.acted_at = action, at
            logger.info("%s heals %s: %s", self._node, group.name, action)
            task = asyncio.get_running_loop().create_task(self._carry_out(group, progress, action))
            self._busy[group.name] = task
            task.add_done_callback(lambda _: self._busy.pop(group.name, None))

    def _places(self, group: HostedGroup, health: Health, fleet: Mapping[str, FleetNode]) -> Mapping[str, FleetNode]:
        """Return the nodes that may get a new replica of the group.

        The catalogue's storage replicas must stay on their fixed nodes, where other components look for them. Its log
        replicas, which are added first, may be on any node.
        """
        if group.name != catalogue.GROUP:
            return fleet
        home = group.partition.replicas
        logs = len(health.members) - len(healing.bad(health, fleet, self._timeouts))
        # Enough healthy members store the log, but too few store items, so the next replica is a storage replica.
        rebuilding = len(storage(health.members)) < healing.COPIES <= logs
        return {name: node for name, node in fleet.items() if name in home or not rebuilding}

    def _record_health(
        self, group: HostedGroup, progress: _GroupProgress, state: GroupState, health: Health, at: float
    ) -> None:
        """Track since when the group has lacked replicas, and record the time that each recovery took."""
        lacking = len(storage(health.members)) < healing.COPIES
        if lacking and progress.lacking_since is None:
            progress.lacking_since = at
        if state is GroupState.DEGRADED and progress.degraded_since is None:
            # Count from the last contact with the lost member, so that the time to detect the loss is included.
            silent = [
                peer.silent_seconds
                for peer in health.peers.values()
                if peer.silent_seconds > self._timeouts.dead_after_seconds
            ]
            progress.degraded_since = at - max(silent, default=0.0)
        if state is not GroupState.DEGRADED and progress.degraded_since is not None:
            self._metrics.log_healed.observe(at - progress.degraded_since)
            logger.info("%s: %s has three logs after %.1f s", self._node, group.name, at - progress.degraded_since)
            progress.degraded_since = None
        if state is GroupState.HEALTHY and progress.lacking_since is not None and not lacking:
            self._metrics.rebuilt.observe(at - progress.lacking_since)
            logger.info("%s: %s has all its replicas after %.1f s", self._node, group.name, at - progress.lacking_since)
            progress.lacking_since = None
        degraded = at - progress.degraded_since if progress.degraded_since is not None else 0.0
        self._metrics.set_state(group.name, state, degraded)

    def _report_members(self, group: HostedGroup, progress: _GroupProgress, at: float) -> None:
        # ``config_lsn`` is the log position of the group's latest membership change, and ``epoch`` that of the latest
        # one in the catalogue (the table definitions). Report until the catalogue has caught up.
        replica, partition = group.replica, group.partition
        if (
            group.name == catalogue.GROUP
            or replica.config_lsn <= partition.epoch
            or at - progress.reported_at < REPORT_SECONDS
        ):
            return
        progress.reported_at = at
        report = MembersAre(group.table.name, group.name, replica.members, replica.config_lsn)
        for node in self._autoadmin:
            self._hub.notify(self._node, node, report)

    # --- carrying out ---------------------------------------------------------------------------------------------------

    async def _carry_out(self, group: HostedGroup, progress: _GroupProgress, action: healing.Action) -> None:
        match action:
            case healing.Teach(member):
                await self._add_learner(group, progress, member)
            case healing.Forget(node):
                progress.learning.pop(node, None)
                group.step(StopTeaching(node))
                self._drop_at(group, node)
            case healing.Change(members, reason):
                await self._change(group, progress, members, reason)
            case healing.Yield(successor):
                group.step(HandOver(successor))

    async def _add_learner(self, group: HostedGroup, progress: _GroupProgress, member: Member) -> None:
        replica = group.replica
        request = HostReplica(group.name, group.table, member, replica.members, replica.config_lsn)
        try:
            answer = await self._hub.ask(self._node, member.node, request, timeout_seconds=HOST_SECONDS)
        except (Unreachable, NoAnswer) as error:
            answer, reason = None, str(error)
        else:
            reason = str(answer)
        if isinstance(answer, Hosting):
            progress.learning[member.node] = member
            group.step(Teach(member, answer.born))
        else:
            logger.warning("%s: %s refused to host %s: %s", self._node, member.node, group.name, reason)
            self._refused_until[member.node] = self._clock() + REFUSED_SECONDS

    async def _change(
        self, group: HostedGroup, progress: _GroupProgress, members: tuple[Member, ...], reason: str
    ) -> None:
        before = set(names(group.replica.members))
        decision = await group.change_members(members)
        if not isinstance(decision, Accepted):
            logger.info("%s: %s did not change its members: %s", self._node, group.name, decision.reason)
            return
        self._metrics.changes.labels(reason).inc()
        for node in set(names(members)) - before:
            progress.learning.pop(node, None)
        for node in sorted(before - set(names(members))):
            asyncio.get_running_loop().call_later(DROP_AFTER_SECONDS, self._drop_removed, group, node)

    def _drop_removed(self, group: HostedGroup, node: str) -> None:
        """Drop a removed replica, unless it has rejoined.

        This is delayed because a member that does not yet durably know of the removal may still need its vote.
        """
        progress = self._progress.get(group.name)
        is_learner = progress is not None and node in progress.learning
        if (
            self._groups.get(group.name) is group
            and group.leads()
            and node not in names(group.replica.members)
            and not is_learner
        ):
            self._drop_at(group, node)

    def _drop_at(self, group: HostedGroup, node: str) -> None:
        # The catalogue's fixed nodes keep their replicas, because other components look for the catalogue there.
        if group.name != catalogue.GROUP or node not in group.partition.replicas:
            self._hub.notify(self._node, node, DropReplica(group.name, group.replica.config_lsn))


def order_of(partition: Partition) -> tuple[str, ...]:
    """Return the zones in the partition's order of preference."""
    return partition.zones or tuple(dict.fromkeys(zone_of(node) for node in partition.replicas))
