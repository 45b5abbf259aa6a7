"""Plan the faults of a simulated run from its seed: their kinds, targets, times and durations (shell: uses random).

Each run uses only a few kinds of faults, so that rare combinations are not drowned out by common ones (Groce et al.,
"Swarm testing", 2012).

Faults that lose no durable data (power-off, crash, pause, partition, slow or full disk, clocks) may hit any node at any
time, all at once. Faults that damage durable data (``wipe``, ``rot``) hit only one node per run, the *unlucky* node. No
group has two members on one node, so one of the two copies of an acknowledged write is always intact on a voting
member. A violated invariant is therefore a bug, never bad luck (TigerBeetle's fault atlas does the same for blocks).
When the faults end, everything is powered on, and the store must recover by itself.
"""

import random
from dataclasses import dataclass
from enum import StrEnum


class Trouble(StrEnum):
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


DAMAGE = frozenset({Trouble.WIPE, Trouble.ROT, Trouble.ROT_ROWS})
"""The kinds that damage durable data, and therefore hit only the unlucky node."""
LONGEST_SECONDS = {
    Trouble.CRASH_IN_FSYNC: 5.0,
    Trouble.ZONE_OFF: 12.0,
    Trouble.REGION_OFF: 3.0,
    Trouble.PAUSE: 6.0,
    Trouble.FULL_DISK: 6.0,
}
_USUAL_LONGEST_SECONDS = 9.0


@dataclass(frozen=True, slots=True, order=True)
class Strike:
    """A fault of kind ``trouble`` that begins ``at`` virtual seconds into the run and lasts ``seconds``.

    ``places`` are the zones or nodes that it hits. ``amount`` is its intensity, whose unit depends on the kind.
    """

    at: float
    trouble: Trouble
    places: tuple[str, ...]
    seconds: float
    amount: float = 0.0

    def __str__(self) -> str:
        """Format the fault as one line of a plan."""
        amount = f" ({self.amount:.3g})" if self.amount else ""
        return f"{self.trouble} {' to '.join(self.places)}{amount} for {self.seconds:.2f} s"


@dataclass(frozen=True, slots=True)
class Ground:
    """The nodes that faults may hit, by zone. In each zone, the nodes that host partitions come first."""

    nodes: dict[str, tuple[str, ...]]

    @property
    def zones(self) -> tuple[str, ...]:
        """The names of all zones."""
        return tuple(self.nodes)


def plan(draw: random.Random, targets: Ground, *, begins_at: float, ends_at: float) -> tuple[Strike, ...]:
    """Draw the faults of a run in time order; all of them end by ``ends_at``."""
    kinds = list(Trouble)
    chosen = draw.sample(kinds, draw.randint(1, 6))
    unlucky = _node(draw, targets, draw.choice(targets.zones))
    gap = draw.choice([1.0, 2.5, 5.0])
    faults: list[Strike] = []
    at = begins_at
    while (at := at + draw.expovariate(1.0 / gap)) < ends_at - 1.0:
        kind = draw.choice(chosen)
        longest = min(LONGEST_SECONDS.get(kind, _USUAL_LONGEST_SECONDS), (ends_at - at) / 2)
        seconds = draw.choice([0.05, 0.3, 1.0]) * longest * draw.random()
        places = (unlucky,) if kind in DAMAGE else _places(draw, kind, targets)
        faults.append(Strike(at, kind, places, seconds, _amount(draw, kind)))
    return tuple(faults)


def _places(draw: random.Random, kind: Trouble, targets: Ground) -> tuple[str, ...]:
    if kind in (Trouble.REGION_OFF, Trouble.TABLE):
        return ("region",)
    if kind is Trouble.ZONE_OFF:
        return (draw.choice(targets.zones),)
    if kind is Trouble.BREAK_LINK:
        return tuple(draw.sample(targets.zones, 2))
    if kind in (Trouble.CUT, Trouble.CUT_ONE_WAY, Trouble.DROP, Trouble.DELAY):
        return _path(draw, targets)
    return (_node(draw, targets, draw.choice(targets.zones)),)


def _path(draw: random.Random, targets: Ground) -> tuple[str, ...]:
    ends = draw.sample(targets.zones, 2)
    return tuple(zone if draw.random() < 0.5 else _node(draw, targets, zone) for zone in ends)


def _node(draw: random.Random, targets: Ground, zone: str) -> str:
    nodes = targets.nodes[zone]
    return nodes[0] if draw.random() < 0.8 else draw.choice(nodes)


def _amount(draw: random.Random, kind: Trouble) -> float:
    if kind is Trouble.DROP:
        return draw.choice([0.05, 0.3, 0.7])
    if kind is Trouble.DELAY:
        return draw.choice([0.02, 0.3, 2.0])
    if kind in (Trouble.SLOW_DISK, Trouble.CRASH_IN_FSYNC):
        return draw.choice([10.0, 100.0, 1000.0])
    if kind is Trouble.CLOCK:
        return draw.uniform(-1.0, 1.0)
    if kind is Trouble.ROT:
        return draw.choice([1.0, 3.0])
    return draw.uniform(-86400.0, 86400.0) if kind is Trouble.SKEW else 0.0
