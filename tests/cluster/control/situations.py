"""Sample states of a replication group and its nodes."""

from collections.abc import Mapping

from cluster.control.healing import FleetNode, HealingTimeouts, Situation
from cluster.replication.health import Health, PeerHealth
from cluster.replication.membership import Member, Members

ZONES = ("az1", "az2", "az3")
A, B, C = Member("az1-node-1", "az1"), Member("az2-node-1", "az2"), Member("az3-node-1", "az3")
HEALTHY = PeerHealth(0.1, lost=False, holds_items=True, lag=0)
SILENT = PeerHealth(4.0, lost=False, holds_items=True, lag=50)
FLEET = {f"{zone}-node-{n}": FleetNode(zone, alive=True, groups=n) for zone in ZONES for n in (1, 2, 3)}


def situation(
    members: Members,
    peers: Mapping[str, PeerHealth],
    *,
    learners: Mapping[str, Member] | None = None,
    change_open: bool = False,
    fleet: Mapping[str, FleetNode] | None = None,
    lacking: float = 0.0,
) -> Situation:
    """A leads."""
    learners = learners or {}
    health = Health(members, peers, {node: peers[node] for node in learners}, change_open)
    return Situation(
        leader=A.node,
        zones=ZONES,
        health=health,
        learning=learners,
        fleet=FLEET | dict(fleet or {}),
        lacking_seconds=lacking,
        patience=HealingTimeouts(),
    )
