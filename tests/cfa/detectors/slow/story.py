"""A story in which successful requests and probes have durations."""

from collections import defaultdict
from collections.abc import Callable
from dataclasses import replace

from fivenines_core.wire.categories import LATENCY_BOUNDS_MS, Outcome
from tests.cfa.detectors.traffic.story import COUNTED, Fault, Stream, TrafficStory

UNSPLIT = {key: value for key, value in COUNTED.items() if key != "part"}
API = {"counters": COUNTED, "slow": "500 ms"}
ONE_TO_TWO_SECONDS = LATENCY_BOUNDS_MS.index(2000)


def histogram(fast: int, slow: int) -> tuple[int, ...]:
    """Return the buckets for so many responses in a millisecond, and so many in one to two seconds."""
    buckets = [0] * (len(LATENCY_BOUNDS_MS) + 1)
    buckets[0] = fast
    buckets[ONE_TO_TWO_SECONDS] = slow
    return tuple(buckets)


class SlowStory(TrafficStory):
    """``slow`` gives the share of each stream's successes that are slow. Probes are a stream of the source ``checks``."""

    def __init__(self, services=None, *, every=10, **sections) -> None:
        super().__init__(services or {"api": API}, every=every, **sections)
        self.slow: Fault = lambda _: 0.0
        self.has_durations = True
        self.version_of: Callable[[Stream], str | None] = lambda _: None
        self._owed = defaultdict(float)

    def crawl(self, seconds: int, share: float = 1.0, **where: str) -> None:
        """Let time pass while a share of some streams is slow: by default, of all real requests."""

        def slow(stream: Stream) -> float:
            is_hit = all(getattr(stream, key) == value for key, value in where.items())
            return share if is_hit and (stream.source != "checks" or "source" in where) else 0.0

        self.slow = slow
        self.play(seconds)

    def recover(self, seconds: int) -> None:
        """Let time pass while everything is fast."""
        self.crawl(seconds, 0.0)

    def _sample(self, stream, source):
        reading = super()._sample(stream, source)
        return self._timed(replace(reading, series=_with_version(reading.series, self.version_of(stream))), stream)

    def _reading(self, probe, *arguments):
        return self._timed(super()._reading(probe, *arguments), Stream(probe.service, "checks", "", probe.location))

    def _timed(self, reading, stream):
        successes = reading.counts.get(Outcome.SUCCESS, 0)
        self._owed[stream] += successes * self.slow(stream)
        slow = min(successes, int(self._owed[stream] + 1e-9))
        self._owed[stream] -= slow
        is_timed = successes and (self.has_durations or stream.source == "checks")
        return replace(reading, latency=histogram(successes - slow, slow)) if is_timed else reading

    def lines(self, destination: str = "log") -> list[str]:
        """Return the first line of each message."""
        return [self.text(sent).splitlines()[0] for sent in self.to(destination)]

    def incident_ids(self) -> set[str]:
        """Return the incidents of which anybody was told."""
        return {sent.incident.id for sent in self.sent}


def _with_version(series, version):
    return series.__replace__(software_version=version)
