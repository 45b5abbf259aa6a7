"""Describe a job that has missed a heartbeat or reported a failure (pure)."""

from collections.abc import Iterator

from cfa.messages.description import Description, Situation, last_words
from cfa.messages.message import Fact
from fivenines_core.model.formatting import duration
from fivenines_core.wire.incident import JobRuns

RECENT_SECONDS = 10.0


def describe_job(situation: Situation) -> Description:
    """Describe a job's latest failure."""
    incident = situation.incident
    job = incident.job
    assert job is not None
    name = situation.names(incident.services)
    problem, lead, step = _wording(situation, job)
    return Description(
        topic=name,
        named=name,
        problem=problem,
        lead=lead,
        services=incident.services,
        facts=tuple(_facts(situation, job)),
        steps=(f"start with {situation.names([incident.cause])}, then run the job again" if incident.cause else step,),
        recovery="job succeeded",
    )


def _wording(situation: Situation, job: JobRuns) -> tuple[str, str, str]:
    """Return the problem, the first paragraph and the first step."""
    failure = situation.incident.examples[0]
    since = situation.time(job.since)
    ago = f"{duration(situation.at - job.since)} ago"
    if failure.reason == "job_failed":
        problem = f"job failed with exit status {job.exit_status}" if job.exit_status else "job reported a failure"
        is_first = job.since == situation.incident.first_failure_at
        when = f"{since} ({ago})" if situation.at - job.since >= RECENT_SECONDS else since
        lead = f"It failed at {when}." if is_first else f"Failing {situation.since}, most recently at {since}."
        return problem, lead, "check the job's log, then run it again"
    if failure.reason == "job_unfinished":
        lead = f"It started at {since} ({ago}), and had until {situation.time(failure.at)}."
        return "job started but did not finish", lead, "check whether the job hangs or was killed"
    lead = f"A ping was due at {since} ({ago})."
    if job.last_ping_at is None:
        return "job has never pinged", lead, "check that the job runs, and that it can reach its ping URL"
    is_success = job.last_ping_at == job.last_success_at
    problem = f"no ping since {situation.time(job.last_ping_at)}" if is_success else "no successful run"
    return problem, lead, "check that the job and its scheduler run, then its log"


def _facts(situation: Situation, job: JobRuns) -> Iterator[Fact]:
    incident = situation.incident
    if output := incident.examples[0].body:
        yield Fact("Output", last_words(output), is_quote=True)
    if job.note:
        yield Fact("Note", job.note)
    if incident.cause:
        yield Fact("Likely cause", f"it needs {situation.names([incident.cause])}, which was failing")
    if job.last_success_at is not None and job.last_success_at != job.last_ping_at:
        yield Fact("Last success", situation.time(job.last_success_at))
    yield Fact("Schedule", job.schedule)
