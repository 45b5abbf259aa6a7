"""Describe a job that reports by heartbeat, for the console and for ``fivenines status`` (pure)."""

from dashboards.console import wording
from fivenines_core.model.formatting import roughly
from fivenines_core.wire.api_services import JobStatus

_CONDITIONS = {
    "new": "Waiting for the first ping",
    "waiting": "Waiting for the next successful run",
    "running": "Running",
    "late": "Late, within the grace time",
}


def condition(job: JobStatus) -> str:
    """Describe a job's state, or return "" if "healthy" or "failing" says it all."""
    return _CONDITIONS.get(job.state, "")


def runs(job: JobStatus) -> str:
    """Return "6 of 7 on time", or "" before the first run."""
    return f"{wording.whole(job.runs_on_time or 0)} of {wording.whole(job.runs)} on time" if job.runs else ""


def last_ping(job: JobStatus, now: float) -> str:
    """Return "last ping 3 h ago", or "no ping yet"."""
    return "no ping yet" if job.last_ping_at is None else f"last ping {roughly(now - job.last_ping_at)} ago"


def next_ping(job: JobStatus, now: float) -> str:
    """Return "due in 21 h", or "overdue"."""
    return f"due in {roughly(job.next_due_at - now)}" if job.next_due_at >= now else "overdue"


def facts(job: JobStatus, now: float, zone: str) -> dict[str, str]:
    """Return a job's schedule and times by label."""
    took = "" if job.last_run_seconds is None or job.state == "failing" else wording.duration(job.last_run_seconds)
    is_last_ping_the_success = job.last_success_at == job.last_ping_at
    rows = {
        "Job": f"{job.schedule}, with {wording.duration(job.grace_seconds)} of grace",
        "Runs": f"{runs(job)}, up to 30 days back" if job.runs else "",
        "Last ping": "never" if job.last_ping_at is None else wording.moment(job.last_ping_at, zone, now),
        "Last success": "" if is_last_ping_the_success else _time(job.last_success_at, now, zone),
        "Last run took": took,
        "Running since": _time(job.started_at, now, zone),
        "Next ping due": _time(job.next_due_at, now, zone),
        "Page if missing": _time(job.pages_at, now, zone),
    }
    return {label: text for label, text in rows.items() if text}


def _time(at: float | None, now: float, zone: str) -> str:
    return "" if at is None else wording.moment(at, zone, now)
