"""Find signs that the metrics which a service's servers or clients push are miscounted (pure).

None of these doubts stops the counting.
"""

from collections.abc import Mapping
from copy import replace

from collector.clients.otlp import DURATIONS, DataPoint, OtlpMetric, latency_buckets
from collector.clients.streams import COUNT, StreamPoint
from collector.ingest.submission import LastPoint
from fivenines_core.wire.latency_limit import stand_in_bound
from fivenines_core.wire.series import PUSHED_DOUBT_SECONDS, PUSHED_ROLE, ScrapeState

FALLS_MIN = 3
"""A stream without a start time also falls when its program restarts, but seldom this often in a few minutes."""
FALLEN_STREAMS_MAX = 10_000
SHARED_IDENTITY = (
    "several processes seem to push under one identity, so requests and failures are miscounted; "
    "give each its own service.instance.id, after any fork"
)


class PushedDoubts:
    """The recent doubts about each source, which is named like ``api/servers``."""

    def __init__(self, slow_ms: Mapping[str, float]) -> None:
        self._slow_ms = slow_ms
        self._seen_at: dict[str, dict[str, float]] = {}
        self._slow_bounds: dict[str, tuple[float, float]] = {}
        """By source, the bound that stands in for its latency limit, and when it was last seen."""
        self._falls: dict[bytes, list[float]] = {}

    def check_buckets(self, source: str, metric: OtlpMetric, point: DataPoint, now: float) -> None:
        """Note if a histogram of successes cannot show which of them were slow."""
        service, _, _ = source.partition("/")  # the rest is "servers" or "clients", and no part
        limit_ms = self._slow_ms.get(service)
        if limit_ms is None or not point.values[COUNT]:
            return
        _, unit_ms = DURATIONS[metric.name]
        # A request counts as slow only above the first bucket bound at or beyond the limit, so that bound must be near.
        # With an SDK's default bounds and durations in seconds, it would be 5 s.
        if bound_ms := stand_in_bound((bound * unit_ms for bound in point.bounds), limit_ms):
            self._slow_bounds[source] = (bound_ms, now)
        has_bound = any(limit_ms <= round(bound * unit_ms, 6) <= 2 * limit_ms for bound in point.bounds)
        if not has_bound or not latency_buckets(metric, point, point.values):
            cause = (
                f"slow requests are missed, because {metric.name} has no usable bucket that ends near {limit_ms:g} ms"
            )
            self._note(source, f"{cause}; add a bound at {limit_ms / unit_ms:g}, or use exponential histograms", now)

    def check_identity(self, source: str, last: LastPoint, point: StreamPoint, now: float) -> None:
        """Note if a point cannot be from the process that sent the last one of its stream."""
        if point.delta:
            # One process's deltas never overlap, so a point that ends within the time of the last one is another's. A
            # point that was merely sent again would end with the last one, or before it began.
            is_shared = 0 < last.start_ns < point.at_ns < last.at_ns
        elif point.at_ns <= last.at_ns or point.values[COUNT] >= last.values[COUNT]:
            is_shared = False
        else:
            # The counter has fallen. If a restart would have begun a new stream (``is_unbroken``), that is proof
            # enough.
            is_shared = point.is_unbroken or self._count_fall(last.stream, now) >= FALLS_MIN
        if is_shared:
            self._note(source, SHARED_IDENTITY, now)

    def _count_fall(self, stream: bytes, now: float) -> int:
        """Record that a stream has fallen, and return how often it has of late, up to ``FALLS_MIN``."""
        recent = [at for at in self._falls.pop(stream, ()) if now - at < PUSHED_DOUBT_SECONDS]
        falls = [*recent, now][-FALLS_MIN:]
        self._falls[stream] = falls
        if len(self._falls) > FALLEN_STREAMS_MAX:
            del self._falls[next(iter(self._falls))]
        return len(falls)

    def _note(self, source: str, doubt: str, now: float) -> None:
        self._seen_at.setdefault(source, {})[doubt] = now

    def states(self, now: float) -> list[ScrapeState]:
        """Return a state for each source that is in doubt or lacks a bound at its limit, dated by the latest sign."""
        states = {}
        for source, seen_at in self._seen_at.items():
            if doubts := tuple(doubt for doubt, at in seen_at.items() if now - at < PUSHED_DOUBT_SECONDS):
                states[source] = replace(_state(source, max(seen_at.values())), warnings=doubts)
        for source, (bound_ms, at) in self._slow_bounds.items():
            if now - at < PUSHED_DOUBT_SECONDS:
                states[source] = replace(states.get(source) or _state(source, at), slow_bound_ms=bound_ms)
        return list(states.values())


def _state(source: str, at: float) -> ScrapeState:
    return ScrapeState(target=source, zone="", role=PUSHED_ROLE, up=True, at=at)
