"""Find the outages in results that arrived late, for example after the centre was away (pure).

Spools arrive one location after another, so the latest votes say nothing about the past. Each location's runs of late
failures are kept until the others have caught up, and the locations then vote on each moment.
"""

from collections.abc import Container, Iterator, Sequence
from math import inf
from typing import NamedTuple

import msgspec

from cfa.detectors.checks.alert import BLIP, Alert, AlertCounts, Failure, TargetKey
from cfa.detectors.checks.results import ServiceResults
from cfa.detectors.checks.target import Target, Timing, locations_needed
from cfa.detectors.checks.votes import ServiceVotes
from cfa.statistics.spans import Stretch
from fivenines_core.wire.incident import LEARNED_LATE
from fivenines_core.wire.series import CutOff

WAIT_SECONDS = 60.0
"""The longest wait for another location's spool, after the latest late failure has arrived."""
MAX_RUNS = 500
HINDSIGHT_SECONDS = 600.0
"""For this long, late results that a known outage covers are kept, because that one may prove to be a false alarm."""


class FailureRun(msgspec.Struct):
    """One location's consecutive failures of a target, from ``since`` to ``until``.

    The run ends at ``up_at``, with a success of ``up_host`` if that is set.
    """

    target: TargetKey
    location: str
    since: float
    until: float
    up_at: float = inf
    up_host: str = ""
    counts: AlertCounts = msgspec.field(default_factory=AlertCounts)


class LateOutage(NamedTuple):
    """Enough locations failed from ``started_at``, at least until ``proven_until``. ``ended_at`` may be infinite."""

    started_at: float
    proven_until: float
    ended_at: float
    runs: tuple[FailureRun, ...]

    def is_blip(self, votes: ServiceVotes, now: float) -> bool:
        """Return whether it was too short for a page."""
        return self.proven_until - self.started_at < votes.page_after(now)

    def is_known(self, votes: ServiceVotes, alert: Alert | None, now: float) -> bool:
        """Return whether the open alert or a recorded outage covers it."""
        if self.ended_at == inf:
            return alert is not None
        return (
            (alert is not None and alert.started_at < self.ended_at)
            or votes.history.was_announced(self.started_at, self.ended_at)
            or (self.is_blip(votes, now) and self.started_at < votes.history.recorded_until)
        )

    def as_alert(self, votes: ServiceVotes, end_reason: str) -> Alert:
        """Return the outage as an alert that has ended."""
        alert = Alert(service=votes.service.name, kind="outage", started_at=self.started_at, is_failing=False)
        for run in self.runs:
            votes.add_target(alert, run.target)
        share = max(self._share(check, votes.results) for check, _ in alert.targets)
        alert.downtime.add(Stretch(float(round(self.started_at)), self.ended_at, share))
        alert.ended_at, alert.end_reason = self.ended_at, end_reason
        for run in self.runs:
            alert.counts.add_failures_of(run.counts)
            if run.up_host:
                alert.counts.add_successes(1, run.up_host)
        return alert

    def _share(self, check: str, results: ServiceResults) -> float:
        """Return the share of a check's addresses that failed."""
        failed = {run.target[1] for run in self.runs if run.target[0] == check}
        return 1.0 if "" in failed else len(failed) / len(results.checks[check].targets.keys() - {""})


class LateResults(msgspec.Struct):
    """The runs of one service that still wait for a vote. The latest late failure arrived at ``arrived_at``."""

    runs: list[FailureRun] = []
    arrived_at: float = 0.0
    recorded: list[tuple[float, float]] = []

    def add_failure(self, failure: Failure, results: ServiceResults, now: float, *, is_late: bool) -> None:
        """Add a failure that ``results`` has recorded to its run. Only a late one starts a run."""
        at, target = failure.example.at, results.get(failure.target)
        run = self._latest(failure.target, failure.location)
        if run and run.up_at == inf and at - run.until > results.timing(failure.target[0]).unknown_seconds:
            run.up_at = run.until  # unwatched time is not downtime
        if run is None or at >= run.up_at:
            if not is_late or target is None or len(self.runs) >= MAX_RUNS:
                return
            vote = target.votes[failure.location]
            since, up_at = (vote.failing_since, inf) if vote.good_at < at else (at, vote.good_at)
            run = FailureRun(failure.target, failure.location, min(since, at), at, up_at)
            self.runs.append(run)
        run.until = max(run.until, at)
        run.counts.add_failure(failure)
        self.arrived_at = now if is_late else self.arrived_at

    def add_success(self, key: TargetKey, location: str, host: str, second: float, timing: Timing) -> None:
        """End a location's run of failures."""
        run = self._latest(key, location)
        if run and run.until < second < run.up_at:
            run.up_at, run.up_host = min(second, run.until + timing.unknown_seconds), host

    def _latest(self, key: TargetKey, location: str) -> FailureRun | None:
        return next((run for run in reversed(self.runs) if run.location == location and run.target == key), None)

    def is_complete(self, results: ServiceResults, now: float) -> bool:
        """Return whether all runs have ended and every location has reported up to then, or the wait is over."""
        return now - self.arrived_at > WAIT_SECONDS or all(
            vote.last_at >= run.up_at
            for run in self.runs
            if (target := results.get(run.target))
            for vote in target.votes.values()
        )

    def settle(self, votes: ServiceVotes, alert: Alert | None, now: float) -> Iterator[Alert]:
        """Yield the finished outages that are not known yet, and keep only the runs that may still matter."""
        kept: list[FailureRun] = []
        for outage in self.outages(votes.results, votes.service.quorum):
            is_known = outage.is_known(votes, alert, now)
            reason, span = BLIP if outage.is_blip(votes, now) else LEARNED_LATE, (outage.started_at, outage.ended_at)
            if is_known and span not in self.recorded:  # the live results may have shown only a part of it
                self.recorded.append(span)
                seen = outage if outage.ended_at < inf else outage._replace(ended_at=outage.proven_until)
                votes.late_downtime.append(seen.as_alert(votes, reason))
            if not is_known and outage.ended_at < inf:
                yield outage.as_alert(votes, reason)
            elif not is_known or now - self.arrived_at < HINDSIGHT_SECONDS:
                kept += [run for run in outage.runs if run not in kept]
        self.runs = kept

    def retract(self, locations: Container[str], cut_off: CutOff) -> None:
        """Forget the runs that began at these locations while they were cut off."""
        self.runs = [
            run for run in self.runs if not (run.location in locations and cut_off.since <= run.since < cut_off.until)
        ]

    def outages(self, results: ServiceResults, quorum: int | None) -> list[LateOutage]:
        """Return the outages in order. Those of several targets that overlap are one."""
        found: list[LateOutage] = []
        for key in dict.fromkeys(run.target for run in self.runs):
            if target := results.get(key):
                runs = [run for run in self.runs if run.target == key and run.location in target.votes]
                found += _vote([*runs, *_punctual_runs(key, target, runs)], target, quorum)
        merged: list[LateOutage] = []
        for outage in sorted(found, key=lambda each: each.started_at):
            if merged and outage.started_at <= merged[-1].ended_at:
                old = merged.pop()
                runs = [*old.runs, *(run for run in outage.runs if run not in old.runs)]
                proven_until, ended_at = max(old.proven_until, outage.proven_until), max(old.ended_at, outage.ended_at)
                merged.append(LateOutage(old.started_at, proven_until, ended_at, tuple(runs)))
            else:
                merged.append(outage)
        return [each for each in merged if any(run.counts.failures for run in each.runs)]


def _punctual_runs(key: TargetKey, target: Target, late: Sequence[FailureRun]) -> Iterator[FailureRun]:
    """Yield the latest run of each location whose results arrived on time. A gap in its results ends it."""
    for location, vote in target.votes.items():
        if vote.failed_at and all(run.location != location for run in late):
            up_at = vote.failed_at if vote.resumed_at > vote.failed_at else vote.up_since if vote.is_up else inf
            yield FailureRun(key, location, vote.failing_since, vote.failed_at, up_at)


def _vote(runs: Sequence[FailureRun], target: Target, quorum: int | None) -> Iterator[LateOutage]:
    """Yield an outage for each start of a run at which enough of the locations that were probing then failed."""
    for start in sorted({run.since for run in runs}):
        down = tuple(run for run in runs if run.since <= start < run.up_at)
        probing = {
            name
            for name, vote in target.votes.items()
            if vote.resumed_at <= start <= vote.last_at or start < vote.paused_at
        }
        needed = locations_needed(len(probing | {run.location for run in down}), quorum)
        if len(down) >= needed and (proven_until := sorted(run.until for run in down)[-needed]) > start:
            yield LateOutage(start, proven_until, sorted(run.up_at for run in down)[-needed], down)
