"""Plan a drill's random power-offs: which zone or nodes lose power, when, and for how long (pure).

The plan depends only on the scenario, the seed and the topology. It consists of *storms*, groups of overlapping
power-offs in one zone.

This follows DynamoDB's power-off test (USENIX ATC '22, section 5.4), which powers nodes off at random under realistic
traffic and then verifies the data. Only one zone, or some nodes of one zone, are off at a time, because that is what
the store promises to survive. The next power-off may come before it has recovered from the last.
"""

import hashlib
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Annotated, Literal

from pydantic import BaseModel, BeforeValidator, ConfigDict, Field

from cluster.faults.fault import Fault, FaultKind
from fivenines.config.durations import parse_duration_range

Span = Annotated[tuple[float, float], BeforeValidator(parse_duration_range)]
PowerOffTarget = Literal["zone", "node"]
MAX_OVERLONG_STORMS = 20
"""Planning stops after drawing this many storms that do not fit into the remaining time."""


class RandomPowerOffs(BaseModel):
    """The limits within which random power-offs are drawn. Durations are ranges, such as ``5s..25s``."""

    model_config = ConfigDict(frozen=True, extra="forbid", populate_by_name=True)

    of: tuple[PowerOffTarget, ...] = Field(("zone", "node"), min_length=1)
    lasts: Span = Field((5.0, 25.0), alias="for", description="how long the power is off")
    pause: Span = Field(
        (0.2, 20.0), description="time from the return of power to the next power-off; short pauses are more likely"
    )
    nodes_at_most: int = Field(3, ge=1, description="maximum number of nodes of one zone that are off at once")


@dataclass(frozen=True, slots=True)
class PowerOff:
    """One power-off of the zone or node ``name``. It begins ``after`` seconds into its storm, for ``lasts`` seconds."""

    target_kind: PowerOffTarget
    name: str
    after: float
    lasts: float

    @property
    def fault(self) -> Fault:
        """The fault to inject for this power-off."""
        return Fault.model_validate({"kind": FaultKind.POWER_OFF, self.target_kind: self.name})

    @property
    def ends_after(self) -> float:
        """The time at which power returns, in seconds from the start of the storm."""
        return self.after + self.lasts


@dataclass(frozen=True, slots=True)
class Storm:
    """Overlapping power-offs in one zone, beginning ``pause`` seconds after the previous storm has ended."""

    pause: float
    power_offs: tuple[PowerOff, ...]

    @property
    def lasts(self) -> float:
        """The seconds from the first power-off until everything has power again."""
        return max(power_off.ends_after for power_off in self.power_offs)


class PortableRandom:
    """A random number generator whose output depends only on the seed, on any machine and any version of Python."""

    def __init__(self, seed: int) -> None:
        self._seed, self._count = seed, 0

    def next(self) -> float:
        """Return the next number in [0, 1)."""
        self._count += 1
        digest = hashlib.blake2b(f"power-off/{self._seed}/{self._count}".encode(), digest_size=8).digest()
        return (int.from_bytes(digest, "big") >> 11) / 2**53  # the top 53 bits, which a float holds exactly

    def duration_in(self, span: tuple[float, float], *, favour_short: bool = False) -> float:
        """Return a duration within ``span``, rounded to milliseconds; optionally make short ones more likely."""
        fraction = self.next()
        if favour_short:
            fraction *= fraction
        shortest, longest = span
        return round(shortest + (longest - shortest) * fraction, 3)

    def below(self, count: int) -> int:
        """Return an integer from 0 to ``count - 1``."""
        return int(self.next() * count)


def plan_storms(
    settings: RandomPowerOffs, zones: Mapping[str, tuple[str, ...]], *, seed: int, lasts: float
) -> tuple[Storm, ...]:
    """Draw storms that all end within ``lasts`` seconds. ``zones`` maps each zone to its storage nodes."""
    rng = PortableRandom(seed)
    storms: list[Storm] = []
    at, misses = 0.0, 0
    while misses < MAX_OVERLONG_STORMS:
        storm = _draw_storm(settings, zones, rng)
        if at + storm.pause + storm.lasts > lasts:
            misses += 1
            continue
        at += storm.pause + storm.lasts
        storms.append(storm)
    return tuple(storms)


def _draw_storm(settings: RandomPowerOffs, zones: Mapping[str, tuple[str, ...]], rng: PortableRandom) -> Storm:
    pause = rng.duration_in(settings.pause, favour_short=True)
    kind = settings.of[rng.below(len(settings.of))]
    zone = list(zones)[rng.below(len(zones))]
    if kind == "zone":
        return Storm(pause, (PowerOff("zone", zone, 0.0, rng.duration_in(settings.lasts)),))
    nodes = list(zones[zone])
    count = 1 + rng.below(min(settings.nodes_at_most, len(nodes)))
    first = PowerOff("node", nodes.pop(rng.below(len(nodes))), 0.0, rng.duration_in(settings.lasts))
    others = [_draw_overlapping(nodes.pop(rng.below(len(nodes))), first, settings, rng) for _ in range(count - 1)]
    return Storm(pause, (first, *others))


def _draw_overlapping(node: str, first: PowerOff, settings: RandomPowerOffs, rng: PortableRandom) -> PowerOff:
    """Draw a power-off of another node that begins while the first node is off."""
    return PowerOff("node", node, rng.duration_in((0.0, first.lasts)), rng.duration_in(settings.lasts))
