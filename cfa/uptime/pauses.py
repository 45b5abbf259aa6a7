"""Decide which pauses between the failures of a service or part lie within one outage (pure).

A small customer does not send a request every minute, and now and then one gets through. To them, it is one outage
until the service has shown that it works again. This decides only how downtime is listed, never how much there is.
"""

from collections.abc import Callable, Sequence
from functools import cached_property

import numpy as np

from cfa.uptime.episodes import MAX_PAUSE_SECONDS
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.requests.downtime import Array, overlap_seconds, slot_times, spans_of
from cfa.uptime.requests.runs import MAX_IDLE_SECONDS
from fivenines_core.model.spans import Span, clip, subtract, union


class Pauses:
    """The pauses of one service or part."""

    def __init__(self, evidence: UptimeEvidence) -> None:
        self._evidence = evidence

    def bridged(self, of_requests: Sequence[Span], of_others: Sequence[Span] = ()) -> list[Span]:
        """Return each outage's time, from its first failure to its last.

        ``of_requests`` are the times in which its own requests failed, and ``of_others`` those of any other downtime.
        """
        failing = union([*of_requests, *of_others])
        if len(failing) < 2:
            return failing
        # The checks' outage goes on through a restart of fivenines, and through planned work.
        unbroken = [(outage.started_at, outage.ended_at) for outage in self._evidence.outages]
        bridges = union([*unbroken, *self._without_recovery(union(of_requests))])
        since, until = _pauses_between(failing)
        unbridged_seconds = until - since - overlap_seconds(bridges, since, until)
        is_bridged = unbridged_seconds <= MAX_PAUSE_SECONDS
        return union([*failing, *_spans(since[is_bridged], until[is_bridged])])

    def without_strays(self, times: Sequence[Span], is_lone: Callable[[Span], bool]) -> Span:
        """Return an outage's time, without a lone background error that happened to precede or follow it closely.

        ``times`` are the outage's failing times, in order. ``is_lone`` says whether one of them is such a lone error.
        """
        if len(times) > 1 and self._has_short_healthy_pause(times[0], times[1]) and is_lone(times[0]):
            times = times[1:]
        if len(times) > 1 and self._has_short_healthy_pause(times[-2], times[-1]) and is_lone(times[-1]):
            times = times[:-1]
        return times[0][0], times[-1][1]

    def _has_short_healthy_pause(self, earlier: Span, later: Span) -> bool:
        _, since = earlier
        until, _ = later
        return until - since <= MAX_PAUSE_SECONDS and bool(clip(self._worked, since, until))

    def _without_recovery(self, failing: Sequence[Span]) -> list[Span]:
        """Return the pauses between failed requests that have too few successes to show a recovery."""
        if len(failing) < 2:
            return []
        since, until = _pauses_between(failing)
        # A pause is idle if its times with a success add up to little. A short one is always bridged. A long one is
        # bridged only within a lasting run (:mod:`cfa.uptime.requests.runs`), whose whole time counts as downtime.
        is_idle = overlap_seconds(self._worked, since, until) <= MAX_PAUSE_SECONDS
        is_short = until - since <= MAX_IDLE_SECONDS
        pauses = _spans(since[is_idle & is_short], until[is_idle & is_short])
        if (is_idle & ~is_short).any():  # finding the runs takes time, and they are rarely needed
            pauses += [run for source in self._evidence.requests for run in source.lasting_runs(masks=[])]
        return pauses

    @cached_property
    def _worked(self) -> list[Span]:
        """The times in which the service or part had, or may have had, a success.

        Where many requests failed, these are known to the minute. Elsewhere they are whole intervals.
        """
        spans = []
        for source in self._evidence.requests:
            slots = source.requests.by_slot(source.requests.detailed_intervals, source.readable)
            minutes = np.unique(slot_times(slots.starts)[slots.good > 0] // 60 * 60)
            spans += _spans(minutes, minutes + 60)
            spans += subtract(source.requests.worked, spans_of(slots.starts))
        return union(spans)


def _pauses_between(spans: Sequence[Span]) -> tuple[Array, Array]:
    starts, ends = np.array(spans, float).T
    return ends[:-1], starts[1:]


def _spans(starts: Array, ends: Array) -> list[Span]:
    return list(zip(starts.tolist(), ends.tolist(), strict=True))
