"""Find the outages in results that arrived late, for example after the alarm engine was unreachable (pure).

The canaries' spools arrive one location after another: Paris may deliver the whole of 12:00 to 12:30 before London
delivers 12:00. Comparing the locations' votes would then miss an outage that both saw at 12:10.

So each location's runs of failures are kept until the other locations have caught up. There was an outage wherever the
runs of enough locations, a quorum, overlap. Runs are kept for each target.
"""

from collections.abc import Container, Iterator, Sequence
from itertools import pairwise
from math import inf
from typing import NamedTuple

import msgspec

from cfa.alerts.checks import from_votes
from cfa.alerts.model.alert import Alert, AlertCounts
from cfa.detectors.checks.failures import FailedProbe
from cfa.detectors.checks.results import ServiceResults
from cfa.detectors.checks.target import NO_ADDRESS, Target, TargetKey, locations_needed, nth_latest
from cfa.detectors.checks.vote import Timing, Vote
from cfa.detectors.checks.votes import ServiceVotes
from cfa.incidents.recovery_reasons import BLIP
from fivenines_core.model.spans import Stretch, whole_second
from fivenines_core.wire.incident import LEARNED_LATE, Span
from fivenines_core.wire.marks import NEVER, Timestamp
from fivenines_core.wire.series import CutOff

WAIT_SECONDS = 60.0
"""The longest wait for another location's spool, after the latest late failure has arrived."""
MAX_RUNS = 500
"""The most runs that are kept for one service. Beyond that, a failure starts no new run."""
HINDSIGHT_SECONDS = 600.0
"""For this long, late runs are kept even though a known outage covers them.

If the known outage proves to be a false alarm, these runs may still show a real outage.
"""
NOT_YET = inf
"""The end of a run or an outage that is not known to have ended."""


class LocationRun(msgspec.Struct):
    """One location's consecutive failures of a target."""

    target: TargetKey
    location: str
    since: Timestamp
    """The start of its first failed probe."""
    until: Timestamp
    """The start of its last failed probe."""
    up_at: Timestamp = NOT_YET
    """When the run ended: at the next success, or when the results stopped."""
    up_host: str = ""
    """The host whose success ended it. Empty if the results merely stopped."""
    counts: AlertCounts = msgspec.field(default_factory=AlertCounts)


class TargetDown(NamedTuple):
    """A time in which enough locations saw one target fail."""

    target: TargetKey
    since: float
    until: float


class LateOutage(NamedTuple):
    """A time in which enough locations failed, according to these ``runs``.

    Failed probes prove it from ``started_at`` to ``proven_until``. ``ended_at`` is when the service was up again, or
    ``NOT_YET``.
    """

    started_at: float
    proven_until: float
    ended_at: float
    runs: tuple[LocationRun, ...]
    down: tuple[TargetDown, ...]

    @property
    def has_ended(self) -> bool:
        """True if so many of its runs have ended that the rest are no quorum."""
        return self.ended_at != NOT_YET

    def is_blip(self, votes: ServiceVotes, now: float) -> bool:
        """Return whether the outage was too short for a page."""
        return self.proven_until - self.started_at < votes.page_after(now)

    def is_known(self, votes: ServiceVotes, open_alert: Alert | None, now: float) -> bool:
        """Return whether the service's open alert or one of its recorded outages already covers this outage."""
        if open_alert is not None and open_alert.started_at < self.ended_at:
            return True
        if not self.has_ended:
            return False
        if votes.history.was_announced(self.started_at, self.ended_at):
            return True
        # A recorded blip covers only a blip. A longer outage at the same time has yet to be announced.
        latest_recorded_end = votes.history.recorded_until
        return self.is_blip(votes, now) and self.started_at < latest_recorded_end

    def merged_with(self, later: LateOutage) -> LateOutage:
        """Return a single outage that covers this outage and a later, overlapping one."""
        further_runs = (run for run in later.runs if run not in self.runs)
        return LateOutage(
            started_at=self.started_at,
            proven_until=max(self.proven_until, later.proven_until),
            ended_at=max(self.ended_at, later.ended_at),
            runs=(*self.runs, *further_runs),
            down=(*self.down, *later.down),
        )

    def as_alert(self, votes: ServiceVotes, now: float) -> Alert:
        """Return the outage as an alert that has ended. If the outage goes on, the alert ends at ``proven_until``."""
        ended_at = self.ended_at if self.has_ended else self.proven_until
        alert = Alert(
            service=votes.service.name,
            kind="outage",
            started_at=self.started_at,
            is_failing=False,
            ended_at=ended_at,
            end_reason=BLIP if self.is_blip(votes, now) else LEARNED_LATE,
        )
        for run in self.runs:
            from_votes.add_target(votes, alert, run.target)
            alert.counts.add_failures_of(run.counts)
            if run.up_host:
                alert.counts.add_successes(1, run.up_host)  # the success that ended the run
        for stretch in self._stretches(votes.results, ended_at):
            alert.downtime.add(stretch)
        return alert

    def _stretches(self, results: ServiceResults, ended_at: float) -> Iterator[Stretch]:
        """Yield its downtime, whose share changes whenever an address goes down or comes back."""
        edges = {min(at, ended_at) for each in self.down for at in (each.since, each.until)}
        for start, end in pairwise(sorted(edges)):
            failed = {each.target for each in self.down if each.since <= start < each.until}
            if failed:
                yield Stretch(start, end, max(failed_share(key.check, failed, results) for key in failed))


def failed_share(check: str, failed: set[TargetKey], results: ServiceResults) -> float:
    """Return the share of a check's addresses that are among the ``failed`` targets."""
    failed_addresses = {key.address for key in failed if key.check == check}
    # A failure without an address is a failure of the check's only address, or of the DNS lookup for all.
    if NO_ADDRESS in failed_addresses:
        return 1.0
    addresses = results.checks[check].targets.keys() - {NO_ADDRESS}
    return len(failed_addresses) / len(addresses)


class LateResults(msgspec.Struct):
    """The runs of failures of one service that have yet to be compared between locations."""

    runs: list[LocationRun] = []
    arrived_at: Timestamp = NEVER
    """When the latest late failure arrived."""
    recorded: list[Span] = []
    """The start and end of each known outage that ``_complete_downtime`` has passed on, so that it does so once."""

    # --- Collecting runs ---

    def add_failure(self, failure: FailedProbe, results: ServiceResults, now: float, *, is_late: bool) -> None:
        """Add a failure to its location's run. Only a late failure starts a new run.

        The caller must have recorded the failure in ``results`` first.
        """
        at = failure.example.at
        timing = results.timing(failure.target.check)
        vote = results.checks[failure.target.check].targets[failure.target.address].votes[failure.location]
        run = self._latest(failure.target, failure.location)
        # A gap in the results ends a run, because unwatched time is not downtime.
        if run and run.up_at == NOT_YET and at - run.until > timing.unknown_seconds:
            run.up_at = run.until
        if run is None or (at >= run.up_at and vote.failing_since > run.until):
            if not is_late or len(self.runs) >= MAX_RUNS:
                return
            run = _new_run(failure, vote)
            self.runs.append(run)
        run.until = max(run.until, at)
        if vote.is_up:
            # Successes have overtaken this failure. The run ends with the next probe, unless that times out too.
            run.up_at = min(vote.up_since, whole_second(run.until + timing.interval_seconds))
        run.counts.add_failure(failure)
        if is_late:
            self.arrived_at = now

    def add_success(self, key: TargetKey, location: str, host: str, second: float, timing: Timing) -> None:
        """End a location's run of failures at a success, whose probe started in the whole ``second``."""
        run = self._latest(key, location)
        if run and run.until < second < run.up_at:
            # If the success comes after a long gap, the run lasts only until its last failure was too old to count.
            last_failure_lapses_at = run.until + timing.unknown_seconds
            run.up_at = min(second, last_failure_lapses_at)
            run.up_host = host

    def _latest(self, key: TargetKey, location: str) -> LocationRun | None:
        return next((run for run in reversed(self.runs) if run.location == location and run.target == key), None)

    def retract(self, locations: Container[str], cut_off: CutOff) -> None:
        """Forget the runs that began at these locations while they had lost their own network."""
        self.runs = [
            run for run in self.runs if not (run.location in locations and cut_off.since <= run.since < cut_off.until)
        ]

    # --- Voting ---

    def is_complete(self, results: ServiceResults, now: float) -> bool:
        """Return whether all runs have ended and every location has reported up to then, or the wait is over."""
        for run in self.runs:
            # No success has shown where an overtaken run ends, so its next probe may still time out.
            has_assumed_end = run.up_at != NOT_YET and not run.up_host
            if has_assumed_end and now - run.until <= results.timing(run.target.check).overdue_seconds:
                return False
        if now - self.arrived_at > WAIT_SECONDS:
            return True
        for run in self.runs:
            target = results.get(run.target)
            # A run that has not ended has an infinite ``up_at``, so every location is still behind it.
            if target and any(vote.last_at < run.up_at for vote in target.votes.values()):
                return False
        return True

    def settle(
        self, votes: ServiceVotes, open_alert: Alert | None, late_downtime: list[Alert], now: float
    ) -> Iterator[Alert]:
        """Yield the finished outages that are not known yet, and keep only the runs that may still matter.

        An outage that is known already is appended to ``late_downtime`` instead.
        """
        kept: list[LocationRun] = []
        for outage in self.outages(votes.results, votes.service.quorum):
            if outage.is_known(votes, open_alert, now):
                self._complete_downtime(outage, votes, late_downtime, now)
                may_still_matter = now - self.arrived_at < HINDSIGHT_SECONDS
            elif outage.has_ended:
                yield outage.as_alert(votes, now)
                may_still_matter = False
            else:
                may_still_matter = True
            if may_still_matter:
                kept += [run for run in outage.runs if run not in kept]
        self.runs = kept

    def _complete_downtime(
        self, outage: LateOutage, votes: ServiceVotes, late_downtime: list[Alert], now: float
    ) -> None:
        """Add a known outage to ``late_downtime``, once.

        The results that came on time may have shown only a part of its downtime. The uptime record gets the rest.
        """
        span = (outage.started_at, outage.ended_at)
        if span not in self.recorded:
            self.recorded.append(span)
            late_downtime.append(outage.as_alert(votes, now))

    def outages(self, results: ServiceResults, quorum: int | None) -> list[LateOutage]:
        """Return the outages in order of their start. Overlapping outages of several targets are merged."""
        found: list[LateOutage] = []
        distinct_keys = dict.fromkeys(run.target for run in self.runs)
        for key in distinct_keys:
            if target := results.get(key):
                late_runs = [run for run in self.runs if run.target == key and run.location in target.votes]
                all_runs = [*late_runs, *_punctual_runs(key, target, late_runs)]
                found += _vote(all_runs, target, quorum)

        merged: list[LateOutage] = []
        for outage in sorted(found, key=lambda each: each.started_at):
            if merged and outage.started_at <= merged[-1].ended_at:
                merged[-1] = merged[-1].merged_with(outage)
            else:
                merged.append(outage)
        # The runs from ``_punctual_runs`` have empty ``counts``. An outage with only those was seen on time, and
        # cfa.alerts.checks.outage has dealt with it.
        return [outage for outage in merged if any(run.counts.failures for run in outage.runs)]


def _new_run(failure: FailedProbe, vote: Vote) -> LocationRun:
    """Return the run that a late failure starts, given its location's vote."""
    at = failure.example.at
    # A timeout is reported after the successes that followed it, so its run may be over already.
    up_at = vote.good_at if vote.good_at >= at else NOT_YET
    # Earlier failures of the run may have arrived on time.
    return LocationRun(failure.target, failure.location, since=min(vote.failing_since, at), until=at, up_at=up_at)


def _punctual_runs(key: TargetKey, target: Target, late_runs: Sequence[LocationRun]) -> Iterator[LocationRun]:
    """Yield the latest run of each location whose results arrived on time."""
    late_locations = {run.location for run in late_runs}
    for location, vote in target.votes.items():
        if vote.failed_at == NEVER or location in late_locations:
            continue
        has_gap_since_failure = vote.resumed_at > vote.failed_at
        if has_gap_since_failure:
            up_at = vote.failed_at
        elif vote.is_up:
            up_at = vote.up_since
        else:
            up_at = NOT_YET
        yield LocationRun(key, location, since=vote.failing_since, until=vote.failed_at, up_at=up_at)


def _vote(runs: Sequence[LocationRun], target: Target, quorum: int | None) -> Iterator[LateOutage]:
    """Yield an outage for each moment at which a run began and a quorum of locations were failing.

    The quorum is taken among the locations that were probing at that moment.

    Suppose that two locations are needed. Paris fails from 12:00 to 12:10, and London from 12:02 to 12:15. The outage
    starts at 12:02, is proven until 12:10, and ends with the next success in Paris.
    """
    for start in sorted({run.since for run in runs}):
        down = tuple(run for run in runs if run.since <= start < run.up_at)
        probing = {location for location, vote in target.votes.items() if _was_probing(vote, start)}
        voters = probing | {run.location for run in down}
        needed = locations_needed(len(voters), quorum)
        if len(down) < needed:
            continue
        proven_until = nth_latest((run.until for run in down), needed)
        # The failures must go on past the start. A single failure at each location proves no outage.
        if proven_until > start:
            ended_at = nth_latest((run.up_at for run in down), needed)
            target_down = TargetDown(down[0].target, whole_second(start), ended_at)
            yield LateOutage(start, proven_until, ended_at, runs=down, down=(target_down,))


def _was_probing(vote: Vote, at: float) -> bool:
    """Return whether a location had results at this time.

    Its latest gap in results lasted from ``paused_at`` to ``resumed_at``, and its latest result is from ``last_at``.
    """
    return vote.resumed_at <= at <= vote.last_at or at < vote.paused_at
