"""Track one job that reports by heartbeat: its pings, its deadline, and whether it has failed (pure).

A ping is expected within a *window* around the time at which it is due. If fivenines was off during a part of that
window, the ping may have been lost, so the beat is *excused* and the job gets until its next one.
"""

from typing import Literal, NamedTuple

import msgspec

from cfa.incidents.incident import Span
from fivenines_core.model.job_schedule import JobSchedule
from fivenines_core.wire.ping import Ping

MISSED, NEVER_PINGED, FAILED, UNFINISHED = "job_missed", "job_never_pinged", "job_failed", "job_unfinished"
MAX_EXCUSED_PERIODS = 2.0
"""Beats are no longer excused once fivenines has listened in vain for this many periods in total.

A period runs from one ping, or excused beat, to the next deadline.
"""
MAX_CLOCK_STEP_SECONDS = 3 * 3_600.0
"""Like cron, treat a larger step back as a correction of the clock, after which the schedule starts again."""
MAX_HEALTHY_SPANS = 100

JobCondition = Literal["new", "waiting", "healthy", "running", "late", "failing"]


class JobFailure(msgspec.Struct, frozen=True, kw_only=True):
    """The latest failure, noticed ``at``. ``since`` is when the ping was due, or when the unfinished run started."""

    reason: str
    at: float
    since: float
    exit_status: int | None = None
    output: str = ""


class JobState(msgspec.Struct, kw_only=True):
    """The stored state of a job.

    * ``counted_from``: the next ping is the first that the schedule has after this time.
    * ``off_seconds``: how long fivenines was off in the current period.
    * ``off_until``: the end of the latest downtime in which the due ping may have been lost.
    * ``listened_periods``: the sum of the parts of excused periods in which fivenines was listening.
    * ``is_confirmed``: the last run succeeded, and no beat has been excused since.
    * ``output``: the latest output that the current run has logged.
    * ``healthy``: the stretches from one success to another without a failure or an excused beat.
    """

    counted_from: float
    pings: int = 0
    last_ping_at: float | None = None
    last_success_at: float | None = None
    last_run_seconds: float | None = None
    started_at: float | None = None
    run_id: str | None = None
    output: str = ""
    failure: JobFailure | None = None
    is_confirmed: bool = False
    off_seconds: float = 0.0
    off_until: float | None = None
    listened_periods: float = 0.0
    healthy: list[Span] = []


class JobStatus(NamedTuple):
    """A job as the API shows it. ``pages_at`` is None while it is failing."""

    state: JobCondition
    schedule: str
    grace_seconds: float
    last_ping_at: float | None
    last_success_at: float | None
    last_run_seconds: float | None
    started_at: float | None
    next_due_at: float
    pages_at: float | None


class Job:
    """The state machine of one job."""

    def __init__(self, schedule: JobSchedule, state: JobState) -> None:
        self.schedule, self.state = schedule, state
        self.due_at = schedule.next_due(state.counted_from)

    @property
    def deadline(self) -> float:
        """The time at which the job fails unless a run has ended."""
        return min(self.due_at, self.state.started_at or self.due_at) + self.schedule.grace_seconds

    @property
    def _window(self) -> Span:
        """The time in which the due ping is expected. Without a fixed time, a faster run pings before it is due."""
        grace = self.schedule.grace_seconds
        return self.due_at - min(grace, self.schedule.every_seconds or 0.0), self.due_at + grace

    def receive(self, ping: Ping, at: float) -> None:
        """Apply a ping."""
        state = self.state
        state.pings, state.last_ping_at = state.pings + 1, at
        if ping.kind == "start":
            state.started_at, state.run_id, state.output = at, ping.run_id, ""
        elif ping.kind == "log":
            state.output = ping.output or state.output
        else:
            self._end_run(ping, at)

    def _end_run(self, ping: Ping, at: float) -> None:
        state, is_own_run = self.state, ping.run_id == self.state.run_id
        state.last_run_seconds = at - state.started_at if state.started_at and is_own_run else None
        if is_own_run or ping.run_id is None or ping.kind == "fail":  # otherwise a later run is still going
            state.started_at = None
        if ping.kind == "fail":
            output = ping.output or state.output
            self._fail(JobFailure(reason=FAILED, at=at, since=at, exit_status=ping.exit_status, output=output))
        else:
            since = state.healthy.pop()[0] if state.is_confirmed else at
            state.healthy = [*state.healthy[1 - MAX_HEALTHY_SPANS :], (since, at)]
            state.failure, state.is_confirmed, state.last_success_at = None, True, at
        state.output, state.listened_periods = "", 0.0
        self._count_from(at)

    def record_downtime(self, start: float, end: float) -> None:
        """Record a time in which no ping could be received."""
        state, (opens_at, closes_at) = self.state, self._window
        start = min(end, max(start, state.last_ping_at or start))
        state.off_seconds += min(end, closes_at) - start
        if closes_at <= start:  # only a shorter schedule does this, and it does not apply to the past
            self._count_from(end)
        elif end > max(start, opens_at) or state.started_at is not None:
            state.off_until = end
        state.started_at = None  # the run's end may have been lost

    def advance(self, at: float) -> None:
        """Fail the job or excuse its beat if the deadline has passed."""
        state = self.state
        if state.counted_from > at + MAX_CLOCK_STEP_SECONDS:
            state.started_at = None
            self._count_from(at)
        if at < self.deadline:
            return
        has_overrun = state.started_at is not None and at >= state.started_at + self.schedule.grace_seconds
        if has_overrun or not self._excuse():
            self._time_out(at)
        if at >= self._window[1]:
            self._count_from(max(self.due_at, state.off_until or self.due_at))

    def _time_out(self, at: float) -> None:
        state = self.state
        if state.started_at is not None:
            self._fail(JobFailure(reason=UNFINISHED, at=at, since=state.started_at, output=state.output))
            state.started_at, state.output = None, ""
        elif state.failure is None:  # an earlier failure says more than the silence that follows it
            self._fail(JobFailure(reason=MISSED if state.pings else NEVER_PINGED, at=at, since=self.due_at))

    def _excuse(self) -> bool:
        """Return whether the missed beat is excused, and count it against the limit."""
        state, period_seconds = self.state, self._window[1] - self.state.counted_from
        if state.off_until is None:
            return False
        state.listened_periods += max(0.0, 1.0 - state.off_seconds / period_seconds)
        state.is_confirmed = False
        return state.listened_periods < MAX_EXCUSED_PERIODS

    def dismiss_failure(self, at: float) -> None:
        """Forget the failure, because an operator has resolved it. The next run must succeed."""
        if self.state.failure is not None:
            self.state.failure, self.state.listened_periods = None, 0.0
            self._count_from(at)

    def _fail(self, failure: JobFailure) -> None:
        self.state.failure, self.state.is_confirmed = failure, False

    def _count_from(self, at: float) -> None:
        self.state.counted_from, self.state.off_seconds, self.state.off_until = at, 0.0, None
        self.due_at = self.schedule.next_due(at)

    def healthy_spans(self, at: float) -> list[Span]:
        """Return the times in which the job is known to have worked. The last one lasts until ``at`` if it still does."""
        spans = self.state.healthy
        return [*spans[:-1], (spans[-1][0], at)] if self.state.is_confirmed else spans

    def status(self, at: float) -> JobStatus:
        """Return the job's state and times."""
        state = self.state
        return JobStatus(
            state=self._condition(at),
            schedule=self.schedule.description,
            grace_seconds=self.schedule.grace_seconds,
            last_ping_at=state.last_ping_at,
            last_success_at=state.last_success_at,
            last_run_seconds=state.last_run_seconds,
            started_at=state.started_at,
            next_due_at=self.due_at,
            pages_at=None if state.failure else self.deadline,
        )

    def _condition(self, at: float) -> JobCondition:
        state = self.state
        if state.failure:
            return "failing"
        if not state.is_confirmed:
            return "waiting" if state.pings else "new"
        return "running" if state.started_at else "late" if at > self.due_at else "healthy"
