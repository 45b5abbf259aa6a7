"""Tell which of a service's processes Prometheus can no longer scrape (pure).

A process is *overdue* if its next sample is missing while others have newer ones. It has either been shut down, or
goes on unseen. Prometheus' own metric ``up`` tells which, since it ends when a target is removed.
"""

from collections.abc import Collection, Iterable
from math import inf

from collector.scrape.prometheus_response import QuerySeries
from collector.scrape.series_tracker import PROCESS_LABELS, Process, process_of
from fivenines_core.wire.series import Instances

GRACE_SECONDS = 2.0
ASKED_MAX = 50
"""The limit on the instances in one query."""


class InstanceWatch:
    """Follows the processes in the responses of one Prometheus."""

    def __init__(self) -> None:
        self.has_begun = False
        """False until the first response, which must have the ``up`` of processes lost before the collector started."""
        self._overdue: set[Process] = set()
        self._removed: set[Process] = set()

    @property
    def to_ask_about(self) -> list[str]:
        """The values of ``instance`` whose ``up`` the next response must have. Mostly there are none."""
        return sorted(set(map(_instance, self._overdue)))[:ASKED_MAX]

    def update(
        self, counters: Iterable[QuerySeries], ups: Iterable[QuerySeries], uncounted: Collection[Process]
    ) -> Instances:
        """Take in a response. The ``uncounted`` processes are scraped, but their counters cannot be used."""
        due_at, newest = _next_samples(counters)
        late = {process for process, at in due_at.items() if at + GRACE_SECONDS < newest}
        up = {process_of(series.metric): series.values[-1][1] for series in ups}
        if not self.has_begun:
            self._overdue = set(up)
            self.has_begun = True
        asked = set(self.to_ask_about)
        # An overdue process whose ``up`` was asked for and is missing is no longer a target, so it was shut down.
        self._removed |= {process for process in self._overdue - up.keys() if _instance(process) in asked}
        self._removed &= late
        # After two minutes a process is in no response any more.
        long_down = {process for process in self._overdue - due_at.keys() if up.get(process) == 0}
        self._overdue = (late - self._removed) | long_down
        present = (due_at.keys() - self._removed) | long_down
        unreadable = self._overdue | present.intersection(uncounted)
        return Instances(total=len(present), unreadable=tuple(sorted(map(_instance, unreadable))))


def _next_samples(counters: Iterable[QuerySeries]) -> tuple[dict[Process, float], float]:
    """Return when each process's next sample is due, and the time of the newest sample of all."""
    latest: dict[Process, float] = {}
    intervals: dict[Process, float] = {}
    for series in counters:
        if "instance" not in series.metric:
            continue
        process = process_of(series.metric)
        at = series.values[-1][0]
        latest[process] = max(at, latest.get(process, at))
        if len(series.values) > 1:
            intervals[process] = at - series.values[-2][0]
    usual = max(intervals.values(), default=inf)
    due_at = {process: at + intervals.get(process, usual) for process, at in latest.items()}
    return due_at, max(latest.values(), default=0.0)


def _instance(process: Process) -> str:
    return process[PROCESS_LABELS.index("instance")] or ""
