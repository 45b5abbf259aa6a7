"""Remember the samples of the processes behind a Prometheus whose counters have fallen, and judge them (pure).

With one scrape a minute, a response has too few samples to show workers that respond in turn. Those are several
processes at one address, each with its own counters, so their increases mean nothing and are *withheld*.
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

from collector.scrape.alternation import SAMPLES_JUDGED, are_workers, are_workers_by_start, keeps_falling
from collector.scrape.series_tracker import Process, Progress, Sample, Track, process_of

STEADY_SECONDS = 600.0
"""A process is trusted again once no counter has fallen for this long."""

_Labels = frozenset[tuple[str, str]]


@dataclass(slots=True)
class _Suspect:
    """A process with a recent fall. It keeps the latest samples of its counters and of its start time."""

    samples: dict[_Labels, Sequence[Sample]] = field(default_factory=dict)
    starts: Sequence[Sample] = ()
    withheld_until: float = 0.0
    keeps_falling: bool = False

    def judge(self, fell_at: float) -> None:
        counters = self.samples.values()
        self.keeps_falling = keeps_falling(counters)
        by_start = are_workers_by_start(counters, self.starts)  # None if the start times do not settle it
        if by_start is False:
            self.withheld_until = 0.0
        elif by_start or are_workers(counters):
            self.withheld_until = fell_at + STEADY_SECONDS


class FallingProcesses:
    """The processes with a recent fall. Taking in the same samples again changes nothing."""

    def __init__(self) -> None:
        self._suspects: dict[Process, _Suspect] = {}
        self._newest = 0.0

    @property
    def suspects(self) -> set[Process]:
        """The processes whose start times the next response should have."""
        return set(self._suspects)

    @property
    def withheld(self) -> set[Process]:
        """The processes that are really several workers, and whose increases therefore mean nothing."""
        return {process for process, suspect in self._suspects.items() if suspect.withheld_until > self._newest}

    @property
    def restarting(self) -> set[Process]:
        """The other processes whose counters fall again and again."""
        return {process for process, suspect in self._suspects.items() if suspect.keeps_falling} - self.withheld

    def update(self, tracks: Iterable[Track], starts: Iterable[Track], progress: Progress) -> None:
        """Take in the counters and the start times in a response, and what the tracker has made of the counters."""
        self._newest = progress.newest
        recent = [process for process, at in progress.fell_at.items() if at + STEADY_SECONDS > progress.newest]
        self._suspects = {process: self._suspects.get(process) or _Suspect() for process in recent}
        if not self._suspects:
            return
        by_process: defaultdict[Process, dict[_Labels, Sequence[Sample]]] = defaultdict(dict)
        for track in tracks:
            if not track.bounds and (process := process_of(track.labels)) in self._suspects:
                labels = frozenset(track.labels.items())
                by_process[process][labels] = _joined(self._suspects[process].samples.get(labels, ()), track.samples)
        starts_of = {process_of(track.labels): track.samples for track in starts}
        for process, samples in by_process.items():
            suspect = self._suspects[process]
            own_starts = _joined(suspect.starts, starts_of[process]) if process in starts_of else suspect.starts
            if (samples, own_starts) != (suspect.samples, suspect.starts):
                suspect.samples = samples
                suspect.starts = own_starts
                suspect.judge(progress.fell_at[process])


def _joined(known: Sequence[Sample], new: Sequence[Sample]) -> list[Sample]:
    """Return the latest of a series' known and new samples.

    If the first new sample is not among the known ones, those are dropped. The two lists may then be from different
    Prometheus servers behind a load balancer.
    """
    older = [sample for sample in known if sample[0] < new[0][0]] if new[0] in known else []
    return [*older, *new][-SAMPLES_JUDGED:]
