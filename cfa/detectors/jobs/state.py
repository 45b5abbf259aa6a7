"""Track one job that reports by heartbeat: its pings, its deadline, and whether it has failed (pure).

A ping is expected within a *window* around the time at which it is due. If fivenines was off during a part of that
window, the ping may have been lost, so the beat is *excused* and the job gets until its next one. A run that
has started is never excused.

A *beat* is one ping that the schedule expects. *Downtime* here is time in which fivenines was off, not the job.
"""

from typing import Literal

import msgspec

from cfa.detectors.jobs.runs import (
    END_MAY_BE_LOST,
    FAILED,
    LATE_START_SECONDS,
    MISSED,
    NEVER_PINGED,
    TOO_MANY_RUNS,
    JobFailure,
    RunsById,
)
from cfa.statistics.run_tally import HALF_DAY_SECONDS, RunTally
from fivenines_core.model.inventory import BUDGET_SECONDS
from fivenines_core.model.job_schedule import EARLY_SECONDS, JobSchedule
from fivenines_core.wire.api_services import JobStatus
from fivenines_core.wire.incident import Span
from fivenines_core.wire.ping import HOLD_SECONDS, MAX_RUNS, NO_ID, Ping

MAX_EXCUSED_PERIODS = 2.0
"""Beats are no longer excused once fivenines has listened in vain for this many periods in total.

A period runs from one ping, or excused beat, to the next deadline. Without this limit, frequent restarts of fivenines
could hide a dead job for ever.
"""
MAX_CLOCK_STEP_SECONDS = 3 * 3_600.0
"""Like cron, treat a larger step back as a correction of the clock, after which the schedule starts again."""
MAX_HEALTHY_SPANS = 100
MIN_CATCH_UP_SECONDS, MAX_CATCH_UP_SECONDS = 1.0, 5.0
"""After a downtime, deadlines wait for the pings that the console held: as long as it lasted, within these limits."""

type JobCondition = Literal["new", "waiting", "healthy", "running", "late", "failing"]


class JobState(msgspec.Struct, kw_only=True):
    """The stored state of a job.

    * ``counted_from``: the next ping is the first that the schedule has after this time.
    * ``is_reported``: true if ``counted_from`` was set by the end of a run, rather than by a missed or excused beat.
    * ``failure``: the latest failure, until a run succeeds.
    * ``catch_up_until``: no deadline is enforced before this time.
    * ``off_seconds``: how long fivenines was off in the current period.
    * ``off_until``: the end of the latest downtime in which the due ping may have been lost.
    * ``listened_periods``: the sum of the parts of excused periods in which fivenines was listening.
    * ``is_confirmed``: the last run succeeded, none hangs, and no beat has been excused since.
    * ``healthy``: the stretches from one success to another without a failure or an excused beat.
    * ``tally``: the number of runs on each day, and how many of them were on time.
    """

    counted_from: float
    is_reported: bool = False
    pings: int = 0
    last_ping_at: float | None = None
    last_end_at: float | None = None
    last_success_at: float | None = None
    last_run_seconds: float | None = None
    runs: RunsById = msgspec.field(default_factory=RunsById)
    failure: JobFailure | None = None
    is_confirmed: bool = False
    catch_up_until: float = 0.0
    off_seconds: float = 0.0
    off_until: float | None = None
    listened_periods: float = 0.0
    healthy: list[Span] = []
    tally: RunTally = msgspec.field(default_factory=RunTally)


class Job:
    """The state machine of one job."""

    def __init__(self, schedule: JobSchedule, state: JobState, time_zone: str) -> None:
        self.schedule, self.state = schedule, state
        state.tally.zone = time_zone
        self.due_at = schedule.next_due(state.counted_from)

    @property
    def failure(self) -> JobFailure | None:
        """The latest failure or, once a run has succeeded, another that still hangs."""
        return self.state.failure or next(reversed(self.state.runs.hung.values()), None)

    @property
    def deadline(self) -> float:
        """The time at which the job fails unless a run has ended."""
        return min(self.due_at, self.state.runs.oldest_start or self.due_at) + self.schedule.grace_seconds

    @property
    def _window(self) -> Span:
        """The time in which the due ping is expected.

        It opens early for a job with an interval, whose ping comes sooner if a run is faster than the last. For a cron
        job, it opens early only if the last run was early too.
        """
        grace, every = self.schedule.grace_seconds, self.schedule.every_seconds
        if every:
            early_seconds = min(grace, every)
        else:
            early_seconds = EARLY_SECONDS if self._was_early else 0.0
        return self.due_at - early_seconds, self.due_at + grace

    @property
    def _was_early(self) -> bool:
        """True if the last run ended shortly before a cron time."""
        return self.state.last_end_at is not None and self.schedule.is_early(self.state.last_end_at)

    def expects_ping(self, at: float) -> bool:
        """Return whether the window for the due ping is open, or opens within a short restart."""
        opens_at, _ = self._window
        return at >= opens_at - HOLD_SECONDS

    def receive(self, ping: Ping, at: float) -> None:
        """Apply a ping."""
        state = self.state
        state.pings, state.last_ping_at = state.pings + 1, at
        if ping.kind == "start":
            if state.runs.start(ping.run_id or NO_ID, at):
                state.tally.start(ping.run_id or NO_ID, at)
            if len(state.runs.open) > MAX_RUNS:
                self._time_out_oldest(at, TOO_MANY_RUNS)
        elif ping.kind == "log":
            state.runs.log(ping)
        elif not state.runs.repeats_older_end(ping, at):
            self._end_run(ping, at)

    def _end_run(self, ping: Ping, at: float) -> None:
        state = self.state
        run_id = state.runs.id_of(ping)
        is_repeat = self._is_repeat(ping, at)
        started_at, output = state.runs.end(ping, at)
        if started_at or not is_repeat:
            state.tally.end(run_id, started_at or at, at, has_succeeded=ping.kind != "fail")
        state.last_run_seconds = None if started_at is None else at - started_at
        if ping.kind == "fail":
            self._fail(JobFailure(reason=FAILED, at=at, since=at, exit_status=ping.exit_status, output=output))
        elif state.failure and state.runs.precedes_failure(ping, started_at):
            # The success of an older run does not clear the failure of a newer one.
            state.last_success_at = at
        else:
            state.failure = None
            state.last_success_at = at
            state.runs.failed_start = 0.0
            self._recover(at)
        # A run shortly before its cron time counts for that time, so no second ping is expected then. That leaves
        # ``counted_from`` a little in the future, and a further ping must not move it back.
        follows_early_run = at < state.counted_from <= at + EARLY_SECONDS
        if at < self.due_at and self._is_early_run(started_at or at):
            self._count_from(self.due_at)
        elif not follows_early_run:
            self._count_from(at)
        state.last_end_at = at
        state.is_reported = True
        state.listened_periods = 0.0

    def _is_repeat(self, ping: Ping, at: float) -> bool:
        """Return whether an end without a start only repeats that of a run which has just ended."""
        state = self.state
        ended_at = state.runs.ended_at.get(ping.run_id) if ping.run_id else state.last_end_at
        if ended_at is None or at - ended_at > LATE_START_SECONDS:
            return False
        if ping.run_id:
            return True
        # Without an id, a repeat must have the last end's outcome, and lie nearer to that end than to the next beat.
        has_last_failed = state.last_success_at != ended_at
        has_same_outcome = (ping.kind == "fail") == has_last_failed
        return has_same_outcome and at - state.tally.ended_at < self.due_at - at

    def _is_early_run(self, at: float) -> bool:
        """Return whether a run that began ``at`` is the one that is due, and not a late or repeated previous one."""
        schedule, last_end_at = self.schedule, self.state.last_end_at
        if not schedule.is_early(at) or schedule.next_due(at) != self.due_at:
            return False
        # A run that is nearer to the previous end than to the due time is taken for a repetition.
        if last_end_at is not None and at - last_end_at < self.due_at - at:
            return False
        if self.state.is_reported:  # the previous beat has come, so this cannot be its late run
            return True
        # The previous beat never came, so this may be its late run. It counts as early only once that beat's grace
        # period is over, and only if the job has never run or was early the last time too.
        is_previous_overdue = schedule.next_due(at - schedule.grace_seconds) == self.due_at
        return is_previous_overdue and (last_end_at is None or self._was_early)

    def _recover(self, at: float) -> None:
        """Count the job as working, unless a run hangs. Call it only if the last run has succeeded."""
        state = self.state
        state.runs.forget_old_hangs(at)
        if not state.runs.hung:
            # Extend the latest healthy stretch if it is unbroken, or else begin a new one.
            since = state.healthy.pop()[0] if state.is_confirmed else at
            state.healthy = [*state.healthy, (since, at)][-MAX_HEALTHY_SPANS:]
            state.is_confirmed = True

    def record_downtime(self, start: float, end: float, held_seconds: float) -> None:
        """Record a time in which no ping could be received. None is lost if that is at most ``held_seconds``."""
        state = self.state
        opens_at, closes_at = self._window
        # fivenines was still listening at the job's latest ping, so the downtime cannot have begun before that.
        start = min(end, max(start, state.last_ping_at or start))
        if max(closes_at, state.catch_up_until) <= start:
            # The deadline lies before the downtime, so the schedule must have been shortened. It applies from now on.
            self._count_from(end)
        elif end - start > held_seconds:
            state.off_seconds += max(0.0, min(end, closes_at) - start)
            if end > opens_at and start < closes_at:
                state.off_until = end
            for run in state.runs.open.values():
                run.note = END_MAY_BE_LOST
        # A deadline within the downtime, or just after it, waits until the held pings have been passed on.
        caught_up_at = end + min(max(MIN_CATCH_UP_SECONDS, end - start), MAX_CATCH_UP_SECONDS)
        if start < self.deadline <= caught_up_at:
            state.catch_up_until = caught_up_at

    def follow_clock_step(self, seconds: float) -> None:
        """Keep the lengths of the interval and of open runs after the clock was set. A step back is negative.

        A cron schedule follows the calendar, and so stays as it is.
        """
        state = self.state
        state.runs.follow_clock_step(seconds)
        if not self.schedule.every_seconds:
            return
        if seconds < 0:
            self._move_past_times(seconds)
        elif state.off_until is not None:
            # A step forward looks like a machine that slept, and was recorded as downtime. That already excuses the
            # beat, so its due time need not move too.
            return
        state.counted_from += seconds
        self.due_at = self.schedule.next_due(state.counted_from)

    def _move_past_times(self, seconds: float) -> None:
        """Move the times that would otherwise lie in the future."""

        def moved(at: float | None) -> float | None:
            return None if at is None else at + seconds

        state = self.state
        state.last_ping_at = moved(state.last_ping_at)
        state.last_end_at = moved(state.last_end_at)
        state.last_success_at = moved(state.last_success_at)
        state.off_until = moved(state.off_until)
        state.catch_up_until += seconds

    def advance(self, at: float) -> None:
        """Time out the runs and the beat whose deadlines have passed."""
        state, runs, grace = self.state, self.state.runs, self.schedule.grace_seconds
        was_clock_set_far_back = max(state.counted_from, state.last_ping_at or at) > at + MAX_CLOCK_STEP_SECONDS
        if was_clock_set_far_back:
            runs.set_back(at)
            if state.last_ping_at:
                state.last_ping_at = at
            state.last_end_at = None
            state.catch_up_until = 0.0
            self._count_from(at)
        is_catching_up = at < state.catch_up_until
        while not is_catching_up and runs.oldest_start is not None and at >= runs.oldest_start + grace:
            self._time_out_oldest(at)
        # A beat that may be excused (``off_until`` is set) does not wait for the held pings.
        if at >= self.due_at + grace and (state.off_until or not is_catching_up):
            if not self._excuse():
                self._miss_beat(at)
            self._count_from(max(self.due_at, state.off_until or self.due_at))
        if runs.hung and state.failure is None:
            self._recover(at)

    def _miss_beat(self, at: float) -> None:
        state, next_due_at = self.state, self.schedule.next_due(self.due_at)
        # A run that begins well before the next beat is the missed one, coming late. The tally is given the time until
        # which that holds, so that it does not count the run twice.
        early_seconds = EARLY_SECONDS if self.schedule.cron else self.schedule.grace_seconds
        late_until = next_due_at - min(early_seconds, (next_due_at - at) / 2)
        state.tally.miss(self.due_at, list(state.runs.open), late_until)
        if state.failure is not None:  # an earlier failure says more than the silence that follows it
            return
        if state.runs.open:
            self._time_out_oldest(at)
        else:
            self._fail(JobFailure(reason=MISSED if state.pings else NEVER_PINGED, at=at, since=self.due_at))

    def _excuse(self) -> bool:
        """Return whether the missed beat is excused, and count it against the limit."""
        state = self.state
        if state.off_until is None:
            return False
        _, closes_at = self._window
        period_seconds = closes_at - state.counted_from
        state.listened_periods += max(0.0, 1.0 - state.off_seconds / period_seconds)
        state.is_confirmed = False
        return state.listened_periods < MAX_EXCUSED_PERIODS

    def dismiss_failure(self, at: float) -> None:
        """Forget the failure, because an operator has resolved it. The next run must succeed."""
        if self.failure is not None:
            self.state.failure, self.state.runs.hung, self.state.listened_periods = None, {}, 0.0
            self._count_from(at)

    def _time_out_oldest(self, at: float, note: str | None = None) -> None:
        run_id, run = next(iter(self.state.runs.open.items()))
        self.state.tally.time_out(run_id, run.started_at)
        self._fail(self.state.runs.time_out_oldest(at, note))

    def _fail(self, failure: JobFailure) -> None:
        self.state.failure, self.state.is_confirmed = failure, False

    def _count_from(self, at: float) -> None:
        self.state.counted_from = at
        self.due_at = self.schedule.next_due(at)
        self.state.off_seconds, self.state.off_until = 0.0, None
        self.state.is_reported = False
        self.state.tally.is_beat_counted = False

    def healthy_spans(self, at: float) -> list[Span]:
        """Return the times in which the job is known to have worked. The last one lasts until ``at`` if it still does."""
        spans = self.state.healthy
        return [*spans[:-1], (spans[-1][0], at)] if self.state.is_confirmed else spans

    def status(self, at: float) -> JobStatus:
        """Return the job's state and times."""
        state = self.state
        # The tally counts by day. This asks for the days of the error budget's period, including today.
        on_time, runs = state.tally.between(at - BUDGET_SECONDS + HALF_DAY_SECONDS, at + 1) or (None, None)
        return JobStatus(
            state=self._condition(at),
            schedule=self.schedule.description,
            grace_seconds=self.schedule.grace_seconds,
            last_ping_at=state.last_ping_at,
            last_success_at=state.last_success_at,
            last_run_seconds=state.last_run_seconds,
            started_at=state.runs.oldest_start,
            next_due_at=self.due_at,
            pages_at=None if self.failure else max(self.deadline, state.catch_up_until),
            runs_on_time=on_time,
            runs=runs,
        )

    def _condition(self, at: float) -> JobCondition:
        state = self.state
        if self.failure:
            return "failing"
        if not state.is_confirmed:
            return "waiting" if state.pings else "new"
        if state.runs.open:
            return "running"
        return "late" if at > self.due_at else "healthy"
