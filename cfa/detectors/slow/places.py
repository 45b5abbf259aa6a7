"""Find the tenants, routes, checks, zone and version in which a service's slow responses are (pure).

These counts only name places. They are kept only while something is slow, and never decide whether anybody is told.
"""

from bisect import bisect_left
from collections.abc import Iterable, Sequence
from itertools import accumulate, zip_longest

import msgspec

from cfa.detectors.slow.report import Where
from cfa.incidents.lifecycle import warning_example
from fivenines_core.wire.latency_limit import latency_bounds
from fivenines_core.wire.part import Part
from fivenines_core.wire.traffic import UNSPLIT

FADE_FACTOR = 0.8
"""What each tick with responses leaves of the counts, so that they describe about the last minute."""
FORGET_BELOW = 0.01
MIN_ELSEWHERE = 5
CONCENTRATION = 10
"""A zone or version is named if its share of slow responses is this many times that of the others."""
MAX_EXAMPLES = 10


class Place(msgspec.Struct, array_like=True):
    """The recent responses from one place, with a histogram of the slow ones."""

    total: float = 0.0
    slow_buckets: list[float] = []

    @property
    def slow(self) -> float:
        """The number of slow responses."""
        return sum(self.slow_buckets)

    def add(self, total: float, slow_buckets: Sequence[float]) -> None:
        """Count further responses."""
        self.total += total
        self.slow_buckets = [old + new for old, new in zip_longest(self.slow_buckets, slow_buckets, fillvalue=0.0)]


type Places = dict[str, dict[str, Place]]
"""The places by their kind, which is ``part``, ``check``, ``zone`` or ``version``, and by their name."""


def fade(places: Places) -> None:
    """Let one tick pass."""
    for by_name in places.values():
        for name, place in list(by_name.items()):
            place.total *= FADE_FACTOR
            place.slow_buckets = [count * FADE_FACTOR for count in place.slow_buckets]
            if place.total < FORGET_BELOW:
                del by_name[name]


def locate(service: str, sources: Sequence[Places], allowed: float, limit_ms: float, since: float) -> Where:
    """Return where a service has been slow ``since`` a time, by the places of the ``sources`` that find it slow."""
    parts = _merged(sources, "part")
    slow_parts = _slow_among(parts, allowed)
    slow_checks = _slow_among(_merged(sources, "check"), allowed)
    named = slow_checks | {str(Part(service, name)): place for name, place in slow_parts.items()}
    slow_parts.pop(UNSPLIT, None)  # the requests of a source that has no parts
    rest = _sum(place for name, place in parts.items() if name not in slow_parts)
    examples = [
        warning_example(since, "slow", name, _typical_latency(place, limit_ms))
        for name, place in list(named.items())[:MAX_EXAMPLES]
    ]
    return Where(
        zone=_only_slow_place(_merged(sources, "zone"), allowed),
        version=_only_slow_place(_merged(sources, "version"), allowed),
        parts=tuple(slow_parts),
        is_limited_to_parts=bool(slow_parts) and not slow_checks and rest.slow <= max(1, allowed * rest.total),
        examples=tuple(examples),
    )


def _merged(sources: Sequence[Places], kind: str) -> dict[str, Place]:
    merged: dict[str, Place] = {}
    for places in sources:
        for name, place in places.get(kind, {}).items():
            merged.setdefault(name, Place()).add(place.total, place.slow_buckets)
    return merged


def _sum(places: Iterable[Place]) -> Place:
    whole = Place()
    for place in places:
        whole.add(place.total, place.slow_buckets)
    return whole


def _slow_among(places: dict[str, Place], allowed: float) -> dict[str, Place]:
    """Return the places with more than one slow response and more than ``allowed``, those with the most first."""
    slow = [name for name, place in places.items() if place.slow > max(1, allowed * place.total)]
    return {name: places[name] for name in sorted(slow, key=lambda name: (-places[name].slow, name))}


def _only_slow_place(places: dict[str, Place], allowed: float) -> str:
    """Return the place with the most slow responses if it is clearly slower than the others together, or else ""."""
    worst = next(iter(_slow_among(places, allowed)), "")
    others = _sum(place for name, place in places.items() if name != worst)
    if not worst or others.total < MIN_ELSEWHERE:
        return ""
    stands_out = places[worst].slow / places[worst].total >= CONCENTRATION * others.slow / others.total
    return worst if stands_out else ""


def _typical_latency(place: Place, limit_ms: float) -> str:
    """Return the bounds of the median slow response."""
    bounds = [_latency_text(ms) for ms in latency_bounds(limit_ms) if ms >= limit_ms]
    median = bisect_left(list(accumulate(place.slow_buckets)), place.slow / 2)
    if median + 1 < len(bounds):
        return f"typically {bounds[median]} to {bounds[median + 1]}"
    return f"typically over {bounds[-1]}"


def _latency_text(ms: float) -> str:
    return f"{ms / 1000:g} s" if ms >= 1000 else f"{ms:g} ms"
