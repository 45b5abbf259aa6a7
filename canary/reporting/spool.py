"""Queue a canary host's unsent results and assign each batch to one collector, so none is counted twice (pure).

Suppose that a batch is sent to collector A and no response arrives. A may have stored it, so sending it to collector B
could count it twice. Such a batch is in doubt. It is resent only to A, which recognizes duplicates, while newer
results go to B. A batch that was never sent, or was certainly not stored, may go to any collector.

The batches for one collector form a *stream*. Each stream has its own id for this process run (``boot``) and its own
sequence numbers, so that no collector sees gaps. Results that cannot be delivered are reported as unobserved. See
``docs/internals/decisions/each-result-is-counted-once.md`` for the reasons.
"""

from collections import deque
from collections.abc import Sequence
from dataclasses import dataclass, field

import msgspec
from msgspec import structs

from canary.reporting.backlog import (
    MAX_BATCH_COST,
    BoundBatch,
    MemoryStorage,
    SpoolStorage,
    compact_unobserved,
    split_content,
    summarize_dropped,
)
from canary.reporting.counts import BatchContent, readings_as_unobserved
from fivenines_core.wire.codec import Batch, encode_readings
from fivenines_core.wire.series import Health, Reading, Unobserved

FAILOVER_SECONDS = 0.3
"""If a stream has not responded for this long, new results go through the next one."""

DOUBT_SECONDS = 900.0
"""The time after which a batch in doubt is reported as unobserved, if another stream is available."""

MAX_EARLIER_BATCHES = 100
"""The limit of batches from earlier process runs per stream. Only a host that keeps crashing exceeds it."""

MAX_REPLACEMENT_ROWS = 1000
"""The limit of the rows of unobserved probes that take the place of a refused batch."""
IN_DOUBT = "in_doubt"


@dataclass(slots=True)
class _Offer:
    """A batch that is assigned to a stream and not yet acknowledged.

    ``bound`` is the batch with its encoding, and ``since`` is when it was assigned. ``doubtful`` means that the
    collector may have stored it. ``given_up`` means that its results have been reported as unobserved. ``in_flight``
    means that it is being sent now.
    """

    bound: BoundBatch
    since: float
    doubtful: bool
    given_up: bool = False
    in_flight: bool = False


@dataclass(slots=True)
class Stream:
    """The sending state for one collector.

    ``healthy`` means that the collector responded to the last batch or has not been tried yet. ``earlier`` holds
    batches from earlier process runs, and ``current`` the batch of this run.
    """

    name: str
    boot: str
    sequence: int = 0
    healthy: bool = True
    earlier: deque[_Offer] = field(default_factory=deque)
    current: _Offer | None = None

    @property
    def offer(self) -> _Offer | None:
        """The batch to send next. Batches from earlier process runs come first."""
        return self.earlier[0] if self.earlier else self.current


class Spool:
    """One host's queue during one process run. ``streams`` are the collectors' names, the preferred one first.

    The public methods name a stream by its index in that order. Times are UTC.
    """

    def __init__(
        self,
        host: str,
        zone: str,
        boot: str,
        streams: Sequence[str] = ("",),
        *,
        storage: SpoolStorage | None = None,
        earlier: Sequence[BoundBatch] = (),
        doubt_seconds: float = DOUBT_SECONDS,
    ) -> None:
        self._host = host
        self._zone = zone
        self._storage: SpoolStorage = MemoryStorage() if storage is None else storage
        self._doubt_seconds = doubt_seconds
        self._health: Health | None = None
        self._boot = boot
        self.streams: list[Stream] = []
        for name in streams:
            self.add_stream(name)
        self._inherit(earlier)

    def add_stream(self, name: str) -> None:
        """Add a stream for a further collector, as the least preferred one."""
        index = len(self.streams)
        self.streams.append(Stream(name, f"{self._boot}.{index}" if index else self._boot))

    def _inherit(self, earlier: Sequence[BoundBatch]) -> None:
        """Assign batches from earlier runs to their streams. Report those whose collector is gone as unobserved."""
        streams = {stream.name: stream for stream in self.streams}
        for bound in earlier:
            stream = streams.get(bound.stream)
            at = bound.batch.sent_at
            if stream is None or len(stream.earlier) >= MAX_EARLIER_BATCHES:
                self._report_lost(bound.batch, at)
                self._storage.settle(bound)
            else:
                stream.earlier.append(_Offer(bound, at, doubtful=True))

    def __len__(self) -> int:
        """Return the number of queued entries and batches, including those in flight."""
        return len(self._storage) + sum(len(stream.earlier) + (stream.current is not None) for stream in self.streams)

    @property
    def idle(self) -> bool:
        """True if there is nothing new to send."""
        return not len(self._storage) and self._health is None

    @property
    def in_doubt(self) -> int:
        """The number of batches that await a response from the one collector that may have them."""
        return sum(len(stream.earlier) + bool(stream.current and stream.current.doubtful) for stream in self.streams)

    def add(self, content: BatchContent, health: Health | None, now: float = 0.0, *, last: bool = False) -> None:
        """Append content, keeping only the newest health report. ``last`` means that this run will not send it."""
        # Only some health messages carry the canary's full report, so one that is still unsent is carried over.
        if health and health.report is None and self._health:
            health = structs.replace(health, report=self._health.report)
        self._health = health or self._health
        if content.readings or content.unobserved:
            for piece in split_content(content):
                self._storage.put(piece, now=now, keep=last or not self._has_free_stream())

    def _has_free_stream(self) -> bool:
        return any(stream.healthy and stream.offer is None for stream in self.streams)

    def next(self, now: float, stream: int = 0) -> BoundBatch | None:
        """Return the batch to send on this stream, or None. The same batch is returned until it is settled.

        Report the result with :meth:`acknowledge`, :meth:`refuse` or :meth:`failed` before calling again.
        """
        state = self.streams[stream]
        if state.offer is None and self._may_take(stream, now):
            has_taken_over = self._take_over(state, now)
            if not has_taken_over:
                self._start_batch(state, now)
        if state.offer is None:
            return None
        self._give_up_if_old(state, state.offer, now)
        state.offer.in_flight = True
        return state.offer.bound

    def _may_take(self, stream: int, now: float) -> bool:
        """Return True if the stream is healthy and no preferred stream is about to send the new results."""
        return self.streams[stream].healthy and all(
            self._passed_over(preferred, now) for preferred in self.streams[:stream]
        )

    def _passed_over(self, stream: Stream, now: float) -> bool:
        """Return True if the stream is unhealthy or has waited too long for a response, so the next one should send."""
        return not stream.healthy or (stream.offer is not None and now - stream.offer.since > FAILOVER_SECONDS)

    def _take_over(self, stream: Stream, now: float) -> bool:
        """Move an unhealthy stream's certainly undelivered batch to ``stream``. Return True if there was one."""
        for other in self.streams:
            offer = other.current
            if other is stream or other.healthy or offer is None or offer.doubtful or offer.given_up or offer.in_flight:
                continue
            other.current = None
            other.sequence -= 1  # no collector has seen this number
            self._bind(stream, offer.bound.batch, now, instead_of=other)
            return True
        return False

    def _start_batch(self, stream: Stream, now: float) -> None:
        if self.idle:
            return
        readings: list[Reading] = []
        unobserved: list[Unobserved] = []
        for content in self._storage.take(MAX_BATCH_COST):
            readings += content.readings
            unobserved += content.unobserved
        if not (readings or unobserved or self._health) and len(self._storage):
            return  # the queue cannot be read just now
        health, self._health = self._health, None
        batch = Batch(
            host=self._host,
            zone=self._zone,
            boot=stream.boot,
            sequence=1,  # a placeholder, which _bind replaces
            sent_at=now,
            readings=tuple(readings),
            unobserved=tuple(unobserved),
            health=health,
        )
        self._bind(stream, batch, now)

    def _bind(self, stream: Stream, batch: Batch, now: float, instead_of: Stream | None = None) -> None:
        """Assign the batch to the stream, give it the stream's next sequence number, and store it."""
        stream.sequence += 1
        batch = msgspec.structs.replace(batch, boot=stream.boot, sequence=stream.sequence)
        bound = BoundBatch(stream.name, batch, encode_readings(batch))
        self._storage.bind(bound, now=now, instead_of=instead_of.boot if instead_of else None)
        stream.current = _Offer(bound, now, doubtful=False)

    # --- results of sending ---

    def acknowledge(self, stream: int = 0) -> None:
        """Record that the stream's batch is durable at its collector."""
        state = self.streams[stream]
        state.healthy = True
        if state.offer is not None:
            self._storage.settle(state.offer.bound)
            self._remove(state)

    def refuse(self, reason: str, now: float = 0.0, stream: int = 0) -> None:
        """Handle a batch that the collector will never accept.

        Its results are replaced by a count of unobserved probes, which is sent under the same sequence number.
        """
        state = self.streams[stream]
        state.healthy = True
        if state.offer is not None:
            state.offer.in_flight = False
            batch = state.offer.bound.batch
            # If the replacement is refused too, it has no readings, and an empty batch is sent next.
            lost = compact_unobserved(readings_as_unobserved(batch.readings, reason), MAX_REPLACEMENT_ROWS)
            self._replace(state.offer, lost, now)

    def failed(self, stream: int = 0, *, doubtful: bool) -> None:
        """Record that sending failed. ``doubtful`` means that the collector may have stored the batch anyway."""
        state = self.streams[stream]
        state.healthy = False
        if state.offer is not None:
            state.offer.in_flight = False
            state.offer.doubtful = state.offer.doubtful or doubtful

    def recovered(self, stream: int) -> None:
        """Mark the stream's collector as healthy again."""
        self.streams[stream].healthy = True

    def close(self) -> None:
        """Close the storage at the end of the process run."""
        self._storage.close()

    def _remove(self, stream: Stream) -> None:
        if stream.earlier:
            stream.earlier.popleft()
        else:
            stream.current = None

    def _replace(self, offer: _Offer, unobserved: tuple[Unobserved, ...], now: float) -> None:
        """Replace a batch's contents with ``unobserved``, keeping its sequence number."""
        batch = msgspec.structs.replace(offer.bound.batch, readings=(), unobserved=unobserved, health=None)
        offer.bound = BoundBatch(offer.bound.stream, batch, encode_readings(batch))
        self._storage.bind(offer.bound, now=now)

    def _give_up_if_old(self, state: Stream, offer: _Offer, now: float) -> None:
        """Give up on a batch that has been in doubt for too long, if another collector is available.

        Its results are queued again as a count of unobserved probes. The emptied batch stays in its stream, so that the
        stream's sequence numbers have no gap.
        """
        is_another_healthy = any(stream.healthy for stream in self.streams if stream is not state)
        if state.healthy or offer.given_up or not is_another_healthy or now - offer.since <= self._doubt_seconds:
            return
        offer.given_up = True
        self._report_lost(offer.bound.batch, now)
        self._replace(offer, (), now)

    def _report_lost(self, batch: Batch, now: float) -> None:
        lost = summarize_dropped([BatchContent(batch.readings, batch.unobserved)], IN_DOUBT)
        if lost.unobserved:
            for piece in split_content(lost):
                self._storage.put(piece, now=now, keep=True)
