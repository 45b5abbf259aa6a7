"""Plan the faults of a simulated run from its seed: their kinds, targets, times and durations (shell: uses random).

"Nemesis" is Jepsen's name for the part of a test that causes faults. Each run uses only a few kinds of faults, so that
rare combinations are not drowned out by common ones (Groce et al., "Swarm testing", 2012).

Faults that lose no durable data (power-off, crash, pause, partition, slow or full disk, clocks) may hit any storage
node at any time, all at once. Faults that damage durable data (``wipe``, ``rot``) hit only one node per run, the
*unlucky* node. An acknowledged write is stored on two different nodes, so one copy always stays intact on a voting
replica. A violated invariant is therefore a bug, never bad luck (TigerBeetle's fault atlas does the same for blocks).
When the faults end, everything is powered on, and the store must recover by itself.
"""

import random
from dataclasses import dataclass
from enum import StrEnum


class PlannedFaultKind(StrEnum):
    """The kinds of faults that the simulation can plan."""

    CRASH = "crash"
    """Power-off of one node: what was not durable is lost or torn."""
    CRASH_IN_FSYNC = "crash_in_fsync"
    """Power-off of one node after its disk has become slow, so that a write is always in progress."""
    STOP = "stop"
    """A planned stop of one node."""
    ZONE_OFF = "zone_off"
    REGION_OFF = "region_off"
    """Power-off of everything at the same instant."""
    PAUSE = "pause"
    CUT = "cut"
    """A partition between two zones, nodes or a zone and a node; messages vanish."""
    CUT_ONE_WAY = "cut_one_way"
    BREAK_LINK = "break_link"
    """The connection between two zones goes silent, which they notice after some seconds."""
    DROP = "drop"
    DELAY = "delay"
    SLOW_DISK = "slow_disk"
    FULL_DISK = "full_disk"
    CLOCK = "clock"
    """A node's monotonic clock runs at a different rate."""
    SKEW = "skew"
    """A node's wall clock is wrong."""
    TABLE = "table"
    """A table is created, and deleted when the fault ends."""
    WIPE = "wipe"
    """The unlucky node comes back with an empty disk."""
    ROT = "rot"
    """The unlucky node is powered off, and comes back with flipped bits in its files."""
    ROT_ROWS = "rot_rows"
    """One byte of every item on the unlucky node changes while it runs; the store must repair this itself."""
    STALL_ARCHIVE = "stall_archive"
    """The archive accepts nothing from one node."""


DAMAGE = frozenset({PlannedFaultKind.WIPE, PlannedFaultKind.ROT, PlannedFaultKind.ROT_ROWS})
"""The kinds that damage durable data, and therefore hit only the unlucky node."""
LONGEST_SECONDS = {
    PlannedFaultKind.CRASH_IN_FSYNC: 5.0,
    PlannedFaultKind.ZONE_OFF: 12.0,
    PlannedFaultKind.REGION_OFF: 3.0,
    PlannedFaultKind.PAUSE: 6.0,
    PlannedFaultKind.FULL_DISK: 6.0,
}
_DEFAULT_LONGEST_SECONDS = 9.0


@dataclass(frozen=True, slots=True, order=True)
class PlannedFault:
    """A fault that begins ``at`` virtual seconds into the run and lasts ``seconds``.

    ``targets`` names the zones or nodes that it hits. ``amount`` is its intensity, whose unit depends on the kind.
    """

    at: float
    kind: PlannedFaultKind
    targets: tuple[str, ...]
    seconds: float
    amount: float = 0.0

    def __str__(self) -> str:
        """Format the fault as one line of a plan."""
        amount = f" ({self.amount:.3g})" if self.amount else ""
        return f"{self.kind} {' to '.join(self.targets)}{amount} for {self.seconds:.2f} s"


@dataclass(frozen=True, slots=True)
class FaultTargets:
    """The nodes that faults may hit, by zone. In each zone, the nodes that host partitions come first."""

    nodes: dict[str, tuple[str, ...]]

    @property
    def zones(self) -> tuple[str, ...]:
        """The names of all zones."""
        return tuple(self.nodes)


def plan_faults(
    rng: random.Random, targets: FaultTargets, *, begins_at: float, ends_at: float
) -> tuple[PlannedFault, ...]:
    """Draw the faults of a run in time order; all of them end by ``ends_at``."""
    kinds = list(PlannedFaultKind)
    enabled_kinds = rng.sample(kinds, rng.randint(1, 6))
    unlucky = _draw_node(rng, targets, rng.choice(targets.zones))
    gap = rng.choice([1.0, 2.5, 5.0])
    faults: list[PlannedFault] = []
    at = begins_at
    while (at := at + rng.expovariate(1.0 / gap)) < ends_at - 1.0:
        kind = rng.choice(enabled_kinds)
        longest = min(LONGEST_SECONDS.get(kind, _DEFAULT_LONGEST_SECONDS), (ends_at - at) / 2)
        seconds = rng.choice([0.05, 0.3, 1.0]) * longest * rng.random()
        target_names = (unlucky,) if kind in DAMAGE else _draw_targets(rng, kind, targets)
        faults.append(PlannedFault(at, kind, target_names, seconds, _draw_amount(rng, kind)))
    return tuple(faults)


def _draw_targets(rng: random.Random, kind: PlannedFaultKind, targets: FaultTargets) -> tuple[str, ...]:
    if kind in (PlannedFaultKind.REGION_OFF, PlannedFaultKind.TABLE):
        return ("region",)
    if kind is PlannedFaultKind.ZONE_OFF:
        return (rng.choice(targets.zones),)
    if kind is PlannedFaultKind.BREAK_LINK:
        return tuple(rng.sample(targets.zones, 2))
    if kind in (PlannedFaultKind.CUT, PlannedFaultKind.CUT_ONE_WAY, PlannedFaultKind.DROP, PlannedFaultKind.DELAY):
        return _draw_path(rng, targets)
    return (_draw_node(rng, targets, rng.choice(targets.zones)),)


def _draw_path(rng: random.Random, targets: FaultTargets) -> tuple[str, ...]:
    ends = rng.sample(targets.zones, 2)
    return tuple(zone if rng.random() < 0.5 else _draw_node(rng, targets, zone) for zone in ends)


def _draw_node(rng: random.Random, targets: FaultTargets, zone: str) -> str:
    nodes = targets.nodes[zone]
    return nodes[0] if rng.random() < 0.8 else rng.choice(nodes)


def _draw_amount(rng: random.Random, kind: PlannedFaultKind) -> float:
    if kind is PlannedFaultKind.DROP:
        return rng.choice([0.05, 0.3, 0.7])  # the probability that a message is lost
    if kind is PlannedFaultKind.DELAY:
        return rng.choice([0.02, 0.3, 2.0])  # seconds
    if kind in (PlannedFaultKind.SLOW_DISK, PlannedFaultKind.CRASH_IN_FSYNC):
        return rng.choice([10.0, 100.0, 1000.0])  # how many times longer an fsync takes
    if kind is PlannedFaultKind.CLOCK:
        return rng.uniform(-1.0, 1.0)  # a fraction of the maximum drift
    if kind is PlannedFaultKind.ROT:
        return rng.choice([1.0, 3.0])  # flipped bits
    if kind is PlannedFaultKind.SKEW:
        return rng.uniform(-86400.0, 86400.0)  # seconds
    return 0.0
