"""The simulated network that carries messages between the zones of the store (shell).

Each zone has a hub, which sends its components' messages as frames through a carrier. In production the carrier uses
TCP; this module provides a simulated one. Frames are passed as objects, but one in ``SERIALIZE_EVERY`` is encoded and
decoded, to detect frames that cannot be serialized.

A broken connection swallows frames until both ends notice the silence, as with TCP; a machine that loses power is
noticed at once. The network itself reorders frames, sometimes delays them, and duplicates one-way messages. Loss,
partitions and delays of single messages come from the installed faults (``cluster.faults.fault``).
"""

import asyncio
import random
from collections.abc import Callable
from dataclasses import dataclass
from itertools import permutations

from cluster.contract.formats import Formats
from cluster.transport.connections import SILENCE_SECONDS
from cluster.transport.frames import Frame, FrameKind, decode_frames, encode_frame, join, split
from fivenines.practice.simulated_store.trace import Trace

SERIALIZE_EVERY = 64
REDIAL_SECONDS = (0.1, 0.9)
_KINDS = ("tell", "ask", "answer", "gone", "lost", "format", "leaving")
"""The trace's name for each :class:`FrameKind`, indexed by its value."""


@dataclass(slots=True)
class NetworkConditions:
    """The network's delay and duplication.

    ``usual`` is the range of the delay in seconds. ``hiccup`` is the probability and the maximum length of an extra
    delay. ``doubled`` is the probability that a one-way message is duplicated.
    """

    usual: tuple[float, float] = (0.0003, 0.0015)
    hiccup: tuple[float, float] = (0.0, 0.0)
    doubled: float = 0.0


class SimulatedNetwork:
    """All connections between the zones of a region, with their own random generator."""

    def __init__(self, zones: tuple[str, ...], rng: random.Random, trace: Trace) -> None:
        self.conditions = NetworkConditions()
        self._rng, self._trace = rng, trace
        self._loop = asyncio.get_running_loop()
        self._carriers = {zone: _Carrier(self, zone) for zone in zones}
        # A link is a pair of zones. Faults can overlap, so count how many are breaking each link.
        self._break_counts: dict[frozenset[str], int] = {}
        # Each new connection gets a new id, so that the frames and timers of an earlier one can be ignored.
        self._connection_ids: dict[frozenset[str], int] = {}
        self._last_connection_id = 0
        self._sent = 0

    def carrier(self, zone: str) -> _Carrier:
        """Return the carrier through which a zone's hub sends and receives frames."""
        return self._carriers[zone]

    # --- links ----------------------------------------------------------------------------------------------------------

    def up(self, zone: str) -> None:
        """Mark a zone's process as running, and connect it to the other zones."""
        self._carriers[zone].running = True
        for other in self._carriers:
            if other != zone:
                self._dial(frozenset((zone, other)))

    def down(self, zone: str) -> None:
        """Mark a zone's process as stopped, which the other zones notice at once."""
        self._carriers[zone].running = False
        for link in [link for link in self._connection_ids if zone in link]:
            self._cut(link, "lost")

    def _dial(self, link: frozenset[str]) -> None:
        self._loop.call_later(self._rng.uniform(*REDIAL_SECONDS), self._connect, link)

    def _connect(self, link: frozenset[str]) -> None:
        """Connect two running zones, or retry later if their link is broken."""
        if link in self._connection_ids or not all(self._carriers[zone].running for zone in link):
            return
        if self._break_counts.get(link):
            self._dial(link)
            return
        self._last_connection_id += 1
        self._connection_ids[link] = self._last_connection_id
        self._trace.note(self._loop.time(), "link", f"{' and '.join(sorted(link))} are connected")
        for here, there in permutations(sorted(link)):
            self._carriers[here].formats.met(there)

    def _cut(self, link: frozenset[str], reason: str) -> None:
        self._connection_ids.pop(link)
        self._trace.note(self._loop.time(), "link", f"{' and '.join(sorted(link))} are cut off: {reason}")
        for here, there in permutations(sorted(link)):
            if self._carriers[here].running:
                self._carriers[here].lost(there, reason)

    def break_link(self, zone: str, other: str) -> Callable[[], None]:
        """Drop all traffic between two zones, which notice after a while; return a function that repairs it."""
        link = frozenset((zone, other))
        self._break_counts[link] = self._break_counts.get(link, 0) + 1
        self._loop.call_later(SILENCE_SECONDS, self._notice_silence, link, self._connection_ids.get(link))

        def repair() -> None:
            self._break_counts[link] -= 1

        return repair

    def _notice_silence(self, link: frozenset[str], connection_id: int | None) -> None:
        if (
            connection_id is not None
            and self._break_counts.get(link)
            and self._connection_ids.get(link) == connection_id
        ):
            self._cut(link, "silent")
            self._dial(link)

    # --- frames ---------------------------------------------------------------------------------------------------------

    def links_of(self, zone: str) -> frozenset[str]:
        """Return the zones to which ``zone`` is connected."""
        return frozenset(other for link in self._connection_ids if zone in link for other in link if other != zone)

    def send(self, zone: str, to: str, frame: Frame) -> str | None:
        """Send a frame; return None, or the reason why it cannot be sent."""
        link = frozenset((zone, to))
        connection_id = self._connection_ids.get(link)
        if connection_id is None:
            return "unreachable"
        # News about the data format is delivered at once, so that, as on TCP, no later frame overtakes it.
        if frame.kind == FrameKind.FORMAT:
            self._carriers[to].arrive(frame)
            return None
        self._sent += 1
        if self._sent % SERIALIZE_EVERY == 0:
            frame = _round_trip(frame)
        duplicate = (
            self.conditions.doubled > 0.0
            and frame.kind == FrameKind.TELL
            and self._rng.random() < self.conditions.doubled
        )
        for _ in range(2 if duplicate else 1):
            self._loop.call_later(self._delay(), self._deliver, link, connection_id, to, frame)
        return None

    def _delay(self) -> float:
        probability, longest = self.conditions.hiccup
        low, high = self.conditions.usual
        delay = low + (high - low) * self._rng.random()
        if probability and self._rng.random() < probability:
            delay += longest * self._rng.random()
        return delay

    def _deliver(self, link: frozenset[str], connection_id: int, to: str, frame: Frame) -> None:
        if self._connection_ids.get(link) != connection_id or self._break_counts.get(link):
            return
        self._trace.note(
            self._loop.time(), _KINDS[frame.kind], f"{frame.sender} > {frame.receiver} {type(frame.body).__name__}"
        )
        self._carriers[to].arrive(frame)


class _Carrier:
    """A :class:`cluster.transport.hub.Carrier` of one zone."""

    def __init__(self, network: SimulatedNetwork, zone: str) -> None:
        self._network, self._zone = network, zone
        self.running = False
        self.arrive: Callable[[Frame], None] = lambda _: None
        self.lost: Callable[[str | None, str], None] = lambda *_: None
        self.formats = Formats(())

    def bind(self, arrive: Callable[[Frame], None], lost: Callable[[str | None, str], None], formats: Formats) -> None:
        """Attach the callbacks of the zone's hub, after its process has started or restarted."""
        self.arrive, self.lost, self.formats = arrive, lost, formats

    def connected(self) -> frozenset[str]:
        """Return the other zones that are reachable now."""
        return self._network.links_of(self._zone)

    def send(self, zone: str, frame: Frame) -> str | None:
        """Send a frame to a zone; return None, or the reason why it cannot be sent."""
        return self._network.send(self._zone, zone, frame)

    async def run(self, listening: asyncio.Event | None = None) -> None:
        """Keep the zone connected until cancelled."""
        self._network.up(self._zone)
        if listening:
            listening.set()
        try:
            await asyncio.Event().wait()
        finally:
            self._network.down(self._zone)


def _round_trip(frame: Frame) -> Frame:
    """Encode and decode a frame, and assert that it survives unchanged."""
    sent = join([encode_frame(frame)])
    (payload,) = split(bytearray(sent))
    (decoded,) = decode_frames(payload)
    assert join([encode_frame(decoded)]) == sent, f"{frame} arrives as {decoded}"
    return decoded
