"""Recognize in hindsight that the centre had lost its own network, and name the failures that this caused (pure).

The centre's own canaries then fail every probe while all other hosts fall silent. A dead data centre looks the same, so
those failures are stored and page as usual. They are retracted when the other hosts' spools show all of this:

* Every host that went on reporting failed its probes, and no target responded to any of them.
* The silent hosts kept probing throughout. Otherwise nobody knows whether the services worked.
* A silent host saw a check succeed after it had begun to fail for the centre, and before the centre's last failure.

This is the rule of :mod:`collector.ingest.uplink`, for the case in which the evidence arrives after the failures.

The detector takes three steps. It keeps each host's *blackouts*, the times in which no target responded to it. When a
silent host returns, it forms a *suspicion* if all hosts that went on reporting had a blackout. Those are taken to be
the centre's. The spooled results that arrive next may prove the suspicion, which gives a *retraction*.
"""

import math
from collections import deque
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass, field
from itertools import pairwise
from typing import NamedTuple

from collector.ingest.responses import MIN_CUT_SECONDS, START_MARGIN_SECONDS, got_response, response_seconds
from fivenines_core.model.resources import is_check
from fivenines_core.wire.categories import Level, Outcome
from fivenines_core.wire.codec import Batch
from fivenines_core.wire.series import CutOff, Reading, Series

WAIT_SECONDS = 600.0
"""The longest wait for the spools, after the latest result from the time in question has arrived."""
JITTER_SECONDS = 5.0
"""A pause between probes may exceed the check's interval by this much."""
BLACKOUTS_MAX = 32
FAILURES_MAX = 200_000
"""The failures that are remembered of one blackout, at about 100 bytes each. Further ones stay counted."""


class Retraction(NamedTuple):
    """A proven cut-off, with one reading for each stored failure that it caused."""

    cut_off: CutOff
    readings: tuple[Reading, ...]


class _Failure(NamedTuple):
    """A probe that started ``at`` this time, and was counted in the reading of this ``second``."""

    at: float
    second: int
    outcome: Outcome


@dataclass(slots=True)
class _Blackout:
    """A time in which no target responded to a host, and the checks that failed in it."""

    since: float
    until: float = math.inf
    failures: dict[Series, list[_Failure]] = field(default_factory=dict)
    count: int = 0


@dataclass(slots=True)
class _Suspicion:
    """A possible cut-off, and what the spools have shown of it.

    ``failing_since`` holds each check's first failure at the centre. ``probed`` are the seconds in which the other hosts
    started a planned probe of such a check, and ``checks`` those that they probed. ``worked_at`` is their first success
    of a check that was failing. ``changed_at`` is when the latest of this evidence arrived.
    """

    cut_off: CutOff
    blackouts: list[_Blackout]
    changed_at: float
    failing_since: dict[str | None, float] = field(default_factory=dict)
    probed: set[int] = field(default_factory=set)
    checks: set[str | None] = field(default_factory=set)
    worked_at: float = math.inf

    def __post_init__(self) -> None:
        for series, (at, _, _) in self.failures():
            self.failing_since[series.check] = min(at, self.failing_since.get(series.check, at))

    def failures(self) -> Iterator[tuple[Series, _Failure]]:
        """Yield the centre's failures in that time."""
        for blackout in self.blackouts:
            for series, failures in blackout.failures.items():
                yield from ((series, each) for each in failures if self.cut_off.covers(series.host, each.at))

    def record(self, readings: Iterable[Reading], now: float) -> bool:
        """Add another host's readings, and return whether any was from that time."""
        relevant = [
            reading
            for reading in readings
            if self.cut_off.since <= reading.at < self.cut_off.until and reading.series.check in self.failing_since
        ]
        for reading in relevant:
            check = reading.series.check
            self.changed_at = now
            if reading.series.level is Level.ATTEMPT:
                self.probed.add(reading.at)
                self.checks.add(check)
            if reading.counts.get(Outcome.SUCCESS) and reading.at > self.failing_since[check] + START_MARGIN_SECONDS:
                self.worked_at = min(self.worked_at, reading.at)
        return bool(relevant)

    def is_proven(self) -> bool:
        """Return whether a check worked meanwhile, and the others never paused for longer than a check's interval."""
        # The centre must have failed again after that whole second. Otherwise the service may simply have recovered.
        if self.worked_at == math.inf or not any(each.at > self.worked_at + 1 for _, each in self.failures()):
            return False
        probe_times: dict[tuple[str, str | None], list[float]] = {}
        for series, failure in self.failures():
            if series.level is Level.ATTEMPT and series.check in self.checks:
                probe_times.setdefault((series.host, series.check), []).append(failure.at)
        # The collector does not know the checks' intervals, so it infers them from the centre's own planned probes.
        shortest_interval = min(map(_longest_pause, probe_times.values()), default=0.0)
        pause_of_others = _longest_pause([self.cut_off.since, *self.probed, self.cut_off.until])
        return pause_of_others <= shortest_interval + JITTER_SECONDS


class CutOffDetector:
    """Follows the batches of the canary hosts. ``latest`` is the latest cut-off that was proven."""

    def __init__(self) -> None:
        self.latest: CutOff | None = None
        self._blackouts: dict[str, deque[_Blackout]] = {}
        """By host. The last one is always open: it runs from the host's latest response, and may yet prove too short."""
        self._suspicion: _Suspicion | None = None
        self._has_news = False

    def record_return(self, since: float, until: float, reporting: Collection[str]) -> None:
        """Record the end of a host's silence, and suspect a cut-off if all reporting hosts had a blackout.

        ``reporting`` names the hosts whose batches were still arriving ``MIN_CUT_SECONDS`` after the silence began.
        """
        at = since + MIN_CUT_SECONDS
        known = self._suspicion.cut_off if self._suspicion else self.latest
        # Ignore a silence that was too short, or that belongs to a cut-off which is already suspected or proven.
        if until < at or (known and at <= known.until):
            return
        blackouts = [
            blackout
            for host in reporting
            for blackout in self._blackouts.get(host, ())
            # ``until - 1`` is the second of the response that ended the blackout.
            if blackout.failures and blackout.since <= at < blackout.until - 1
        ]
        if blackouts and len(blackouts) == len(reporting):
            end = min(until, *(blackout.until for blackout in blackouts))
            cut_off = CutOff(hosts=tuple(sorted(reporting)), since=since - START_MARGIN_SECONDS, until=end)
            self._suspicion = _Suspicion(cut_off, blackouts, changed_at=until)

    def record_batch(self, batch: Batch, now: float) -> None:
        """Record a batch as it is stored."""
        blackouts = self._blackouts.get(batch.host)
        if blackouts is None:
            blackouts = self._blackouts[batch.host] = deque([_Blackout(-math.inf)], BLACKOUTS_MAX)
        for reading in batch.readings:
            if reading.failures and is_check(reading.series.operation):
                _record_failures(blackouts, reading)
        for second in sorted({second for reading in batch.readings for second in response_seconds(reading)}):
            _record_response(blackouts, second)
        if self._suspicion and now - self._suspicion.changed_at > WAIT_SECONDS:
            self._suspicion = None
        if self._suspicion and batch.host not in self._suspicion.cut_off.hosts:
            self._has_news |= self._suspicion.record(batch.readings, now)

    def find_retraction(self) -> Retraction | None:
        """Return the cut-off that the latest batch has proven, if any. It is returned only once."""
        suspicion = self._suspicion
        has_news = self._has_news
        self._has_news = False
        if suspicion is None or not has_news or not suspicion.is_proven():
            return None
        self.record_proven(suspicion.cut_off)
        readings = (
            Reading(series=series, at=each.second, counts={each.outcome: 1}) for series, each in suspicion.failures()
        )
        return Retraction(suspicion.cut_off, tuple(readings))

    def record_proven(self, cut_off: CutOff) -> None:
        """Record that a cut-off's failures were retracted, so that it cannot happen twice."""
        self.latest, self._suspicion = cut_off, None
        for host in cut_off.hosts:
            self.forget(host)

    def forget(self, host: str) -> None:
        """Forget a host's results."""
        self._blackouts.pop(host, None)


def _record_failures(blackouts: deque[_Blackout], reading: Reading) -> None:
    for failure in reading.failures:
        # A probe that was under way at the last response may have been the first to fail.
        blackout = next(
            (each for each in blackouts if each.since - START_MARGIN_SECONDS <= failure.at < each.until), None
        )
        if blackout and blackout.count < FAILURES_MAX and not got_response(failure):
            blackout.failures.setdefault(reading.series, []).append(_Failure(failure.at, reading.at, failure.outcome))
            blackout.count += 1


def _record_response(blackouts: deque[_Blackout], second: int) -> None:
    """End the current blackout, or move its start if it has been too short to mean anything."""
    current = blackouts[-1]
    if second - current.since >= MIN_CUT_SECONDS:
        current.until = second + 1
        blackouts.append(_Blackout(second))
    elif second > current.since:
        blackouts[-1] = _Blackout(second)


def _longest_pause(times: Iterable[float]) -> float:
    return max((later - earlier for earlier, later in pairwise(sorted(times))), default=math.inf)
