"""Tell which of a service's processes Prometheus can no longer scrape (pure).

A process is *silent* if its next sample is missing, and *overdue* if others have newer ones meanwhile. It has either
been shut down, or is down, or goes on unseen. Prometheus' own metric ``up`` tells which, since it is zero after a failed
scrape, and ends when a target is removed.
"""

from collections.abc import Collection, Iterable

from collector.scrape.prometheus_response import QuerySeries
from collector.scrape.series_tracker import PROCESS_LABELS, Process, process_of
from fivenines_core.wire.series import Instances

GRACE_SECONDS = 2.0
DEFAULT_INTERVAL_SECONDS = 60.0
"""Prometheus' default time between two scrapes, which is assumed if no process has two samples in a response."""
INSTANCES_MAX = 200
"""Up to so many instances are followed one by one.

Scraped every 15 seconds, they give the feed about as many counts as 30 servers whose own pages are read.
"""


class InstanceWatch:
    """Follows the processes in the responses of one Prometheus."""

    def __init__(self) -> None:
        self.has_begun = False
        """False until the first response, which must have the ``up`` of processes lost before the collector started."""
        self._present: set[Process] = set()
        """The processes that belong to the service, whether they can be scraped or not."""
        self._in_doubt: set[Process] = set()
        """The processes that are silent, down or missing, and whose ``up`` is therefore asked for."""
        self._removed: set[Process] = set()
        """The processes that were shut down, and whose last samples are still in the responses."""
        self._newest = 0.0
        self._newest_seen_at = 0.0

    @property
    def to_ask_about(self) -> list[str]:
        """The values of ``instance`` whose ``up`` the next response must have. Mostly there are none."""
        return sorted(set(map(_instance, self._in_doubt)))[:INSTANCES_MAX]

    def update(
        self, counters: Iterable[QuerySeries], ups: Collection[QuerySeries], uncounted: Collection[Process], now: float
    ) -> Instances:
        """Take in a response. The ``uncounted`` processes are scraped, but their counters cannot be used.

        Judging a process takes two responses. The first shows that it is silent, which puts it in doubt. The next one
        then has its ``up``, which shows whether it is down or was removed.
        """
        due_at, newest = _next_samples(counters)
        prometheus_time = self._prometheus_time(newest, now)
        silent = {process for process, at in due_at.items() if at + GRACE_SECONDS < prometheus_time}
        # If all are silent, their samples may only be late on their way to Prometheus.
        overdue = {process for process, at in due_at.items() if at + GRACE_SECONDS < newest}
        # Prometheus has an ``up`` for each process that it still tries to scrape.
        targets = {process_of(series.metric) for series in ups}
        # Of two redundant Prometheus servers, one may still reach a process.
        scraped = {process_of(series.metric) for series in ups if series.last_value}
        if not self.has_begun:
            self._in_doubt = targets
            self.has_begun = True
        asked = set(self.to_ask_about)
        # A silent process whose ``up`` was asked for and is missing is no longer a target, so it was shut down.
        self._removed |= {process for process in self._in_doubt - targets if _instance(process) in asked}
        self._removed &= silent  # one that has new samples again, or none at all any more, is forgotten
        down = (self._in_doubt & targets) - scraped
        # After two minutes a process is in no response any more, and Prometheus may have been away for that long.
        vanished = self._present - due_at.keys() - self._in_doubt
        self._in_doubt = (silent - self._removed) | down | vanished
        self._present = (due_at.keys() - self._removed) | down
        unreadable = (overdue - self._removed) | down | self._present.intersection(uncounted)
        return Instances(total=len(self._present), unreadable=instance_names(unreadable), down=instance_names(down))

    def _prometheus_time(self, newest: float, now: float) -> float:
        """Return the time of which there should be samples by now. Prometheus' clock may differ from ours."""
        if newest != self._newest:
            self._newest = newest
            self._newest_seen_at = now
        return newest + now - self._newest_seen_at


def _next_samples(counters: Iterable[QuerySeries]) -> tuple[dict[Process, float], float]:
    """Return when each process's next sample is due, and the time of the newest sample of all."""
    latest: dict[Process, float] = {}
    intervals: dict[Process, float] = {}
    for series in counters:
        if "instance" not in series.metric:
            continue
        process = process_of(series.metric)
        at, _ = series.values[-1]
        latest[process] = max(at, latest.get(process, at))
        if len(series.values) > 1:
            previous_at, _ = series.values[-2]
            intervals[process] = at - previous_at
    usual = max(intervals.values(), default=DEFAULT_INTERVAL_SECONDS)
    due_at = {process: at + intervals.get(process, usual) for process, at in latest.items()}
    return due_at, max(latest.values(), default=0.0)


def _instance(process: Process) -> str:
    return process[PROCESS_LABELS.index("instance")] or ""


def instance_names(processes: Iterable[Process]) -> tuple[str, ...]:
    """Return the label ``instance`` of each process, in order."""
    return tuple(sorted(map(_instance, processes)))
