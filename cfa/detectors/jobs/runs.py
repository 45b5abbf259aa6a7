"""Keep the runs of one job apart, each with its own start and output, until it ends or times out (pure)."""

import msgspec

from fivenines_core.wire.ping import MAX_RUNS, NO_ID, Ping

MISSED, NEVER_PINGED, FAILED, UNFINISHED = "job_missed", "job_never_pinged", "job_failed", "job_unfinished"
LATE_START_SECONDS = 600.0
"""A start that arrives this soon after the end of its run was delayed or repeated on the way."""
HUNG_SECONDS = 600.0
"""For this long after a run has timed out, the success of another run does not make up for it."""
TOO_MANY_RUNS = f"more than {MAX_RUNS} runs were open at once, and this was the oldest"
END_MAY_BE_LOST = "fivenines was off during this run, so its end may have been lost"


class JobFailure(msgspec.Struct, frozen=True, kw_only=True):
    """A failure, noticed ``at``. ``since`` is when the ping was due, or when the unfinished run started."""

    reason: str
    at: float
    since: float
    exit_status: int | None = None
    output: str = ""
    note: str | None = None


class JobRun(msgspec.Struct, kw_only=True):
    """A run that has started. ``output`` is the latest that it has logged, and ``note`` goes into its page."""

    started_at: float
    output: str = ""
    note: str | None = None


class RunsById(msgspec.Struct, kw_only=True):
    """A job's runs by their id, oldest first, and at most :data:`MAX_RUNS` of each kind.

    * ``open``: runs that have started, and have neither ended nor timed out.
    * ``hung``: runs that have timed out, and still count against the job.
    * ``logged``: the output of runs that are not open.
    * ``ended_at``: when the latest runs ended. ``started_at`` keeps their starts, in case an end is sent twice.
    * ``has_failed``: whether each of the latest runs ended in a failure.
    * ``failed_start``: the start of the newest run that has reported a failure.
    * ``restored``: the starts of the runs that were open in a backup. The next success drops those runs, because
      the pings that ended them may have been lost with everything else since the backup.
    """

    open: dict[str, JobRun] = {}
    hung: dict[str, JobFailure] = {}
    logged: dict[str, str] = {}
    ended_at: dict[str, float] = {}
    started_at: dict[str, float] = {}
    has_failed: dict[str, bool] = {}
    failed_start: float = 0.0
    restored: list[float] = []

    @property
    def oldest_start(self) -> float | None:
        """The start of the oldest open run."""
        return next((run.started_at for run in self.open.values()), None)

    def start(self, run_id: str, at: float) -> bool:
        """Open a run, unless it is open already or has just ended. Return whether it was opened."""
        # Runs without an id cannot be told apart, so a new start replaces the previous one.
        if run_id == NO_ID:
            self.open.pop(NO_ID, None)
        self.logged.pop(NO_ID, None)
        has_just_ended = run_id in self.ended_at and at - self.ended_at[run_id] <= LATE_START_SECONDS
        if is_new := run_id not in self.open and not has_just_ended:
            self.open[run_id] = JobRun(started_at=at, output=self.logged.pop(run_id, ""))
        return is_new

    def log(self, ping: Ping) -> None:
        """Keep a run's latest output."""
        run_id = self.id_of(ping)
        if run_id in self.open:
            self.open[run_id].output = ping.output or self.open[run_id].output
        elif ping.output:
            _remember(self.logged, run_id, ping.output)

    def end(self, ping: Ping, at: float) -> tuple[float | None, str]:
        """Close a run, and return its start, if that is known, and its output."""
        run_id = self.id_of(ping)
        logged = self.logged.pop(run_id, "")
        started_at, output = None, ""
        if hung := self.hung.pop(run_id, None):
            started_at, output = hung.since, hung.output
        if run := self.open.pop(run_id, None):
            started_at, output = run.started_at, run.output
        if run_id != NO_ID:
            _remember(self.ended_at, run_id, at)
            _remember(self.has_failed, run_id, ping.kind == "fail")
        if started_at and run_id != NO_ID:
            _remember(self.started_at, run_id, started_at)
        if started_at and ping.kind == "fail":
            self.failed_start = max(self.failed_start, started_at)
        if self.restored and ping.kind != "fail":
            self.open = {key: each for key, each in self.open.items() if each.started_at not in self.restored}
            self.hung = {key: each for key, each in self.hung.items() if each.since not in self.restored}
            self.restored = []
        return started_at, ping.output or logged or output

    def repeats_older_end(self, ping: Ping, at: float) -> bool:
        """Return whether a ping repeats the end of a run that is no longer the latest to have ended.

        A job sends its ping again if the response was lost. That must not override the outcome of the newer run.
        """
        run_id = ping.run_id or NO_ID
        if run_id not in self.ended_at or run_id in self.open:
            return False
        is_soon_after = at - self.ended_at[run_id] <= LATE_START_SECONDS
        has_same_outcome = self.has_failed.get(run_id) == (ping.kind == "fail")
        is_latest = run_id == next(reversed(self.ended_at))
        return is_soon_after and has_same_outcome and not is_latest

    def record_restore(self) -> None:
        """Record that this state came from a backup, after which the open runs may have ended."""
        self.restored = [run.started_at for run in self.open.values()]

    def precedes_failure(self, ping: Ping, started_at: float | None) -> bool:
        """Return whether a run that has just ended is known to have started before one that failed."""
        known_start = started_at or self.started_at.get(ping.run_id or NO_ID)
        return known_start is not None and known_start < self.failed_start

    def id_of(self, ping: Ping) -> str:
        """Return the id of a ping's run. A ping without an id gets that of the only possible run, or else ``NO_ID``."""
        candidates = self.open or self.hung
        is_unambiguous = len(candidates) == 1 and NO_ID not in self.hung
        return ping.run_id or (next(iter(candidates)) if is_unambiguous else NO_ID)

    def time_out_oldest(self, at: float, note: str | None = None) -> JobFailure:
        """Count the oldest open run as hung, and return its failure."""
        run = self.open.pop(run_id := next(iter(self.open)))
        failure = JobFailure(reason=UNFINISHED, at=at, since=run.started_at, output=run.output, note=note or run.note)
        _remember(self.hung, run_id, failure)
        return failure

    def forget_old_hangs(self, at: float) -> None:
        """Stop counting the runs that timed out at least :data:`HUNG_SECONDS` ago."""
        self.hung = {run_id: failure for run_id, failure in self.hung.items() if at - failure.at < HUNG_SECONDS}

    def follow_clock_step(self, seconds: float) -> None:
        """Move all times along with the clock, so that each run keeps its age. A step back is negative."""
        for run in self.open.values():
            run.started_at += seconds
        for run_id, hung in self.hung.items():
            self.hung[run_id] = msgspec.structs.replace(hung, at=hung.at + seconds, since=hung.since + seconds)
        self.ended_at = {run_id: at + seconds for run_id, at in self.ended_at.items()}
        self.started_at = {run_id: at + seconds for run_id, at in self.started_at.items()}
        self.restored = [at + seconds for at in self.restored]
        if self.failed_start:
            self.failed_start += seconds

    def set_back(self, at: float) -> None:
        """Move the times that lie after ``at`` to it, because the clock was corrected."""
        for run in self.open.values():
            run.started_at = min(run.started_at, at)
        self.hung = {key: msgspec.structs.replace(hung, at=min(hung.at, at)) for key, hung in self.hung.items()}
        self.ended_at, self.started_at, self.failed_start = {}, {}, min(self.failed_start, at)


def _remember[T](latest: dict[str, T], run_id: str, value: T) -> None:
    """Make this the newest entry, and drop the oldest if there are too many."""
    latest.pop(run_id, None)
    latest[run_id] = value
    if len(latest) > MAX_RUNS:
        del latest[next(iter(latest))]
