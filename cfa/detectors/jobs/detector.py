"""Keep one incident open for each job that has missed a heartbeat or reported a failure (pure).

Pings are not part of the feed, and the times here are those of the engine's own clock. :mod:`cfa.engine.pings` says
how this state is made durable.

A return, here a failure soon after an announced recovery, reopens the job's last incident.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import msgspec

from cfa.detectors.jobs.runs import FAILED, UNFINISHED, JobFailure
from cfa.detectors.jobs.state import Job, JobState
from cfa.incidents.incident import FIGURES, Incident, IncidentEvent
from cfa.incidents.lifecycle import (
    AlarmSignal,
    Detection,
    IncidentDetails,
    append_event,
    close_incident,
    open_incident,
    reopen_incident,
    with_details,
)
from cfa.incidents.recovery_reasons import RECOVERED
from cfa.incidents.removal import NO_LONGER_WATCHED
from cfa.incidents.source import DetectorKind
from cfa.incidents.triage import Triage
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.flapping import RETURN_RECOVERY_SECONDS, RETURN_SECONDS, RETURNED, STAYS_DOWN, Returns
from fivenines_core.wire.incident import MAX_FAULTS, BlastRadius, FailureExample, Fault, JobRuns, RecoveryEvidence
from fivenines_core.wire.marks import NEVER, ServiceName, Timestamp
from fivenines_core.wire.ping import HOLD_SECONDS, Ping
from fivenines_core.wire.scope import Scope
from fivenines_core.wire.title import with_name, without_name

NEXT_RUN_SECONDS = 3_600.0
"""A page that was held back waits for the job's next run only if that is due within this time."""
_SUMMARIES = {FAILED: "the job reported a failure", UNFINISHED: "the job started and did not finish"}


class _StoredJobDetector(msgspec.Struct):
    jobs: dict[ServiceName, Any] = {}
    """Each job's ``JobState``. The job moves its own times when the clock is set, because some follow the calendar."""
    open: dict[ServiceName, Incident] = {}
    closed: dict[ServiceName, Incident] = {}
    listening_at: Timestamp = NEVER


class JobDetector:
    """The jobs by service, and each one's ``open`` or latest ``closed`` incident."""

    stored_type = _StoredJobDetector

    def __init__(self, inventory: Inventory, triage: Triage) -> None:
        self._inventory, self._triage = inventory, triage
        services = sorted(
            (service for service in inventory.services.values() if service.job),
            key=lambda service: len(inventory.dependencies_of(service.name)),  # a cause must page before its effects
        )
        self._schedules = {service.name: service.job for service in services if service.job}
        self.jobs: dict[str, Job] = {}
        self.open: dict[str, Incident] = {}
        self.closed: dict[str, Incident] = {}
        self.listening_at = 0.0
        """The latest time at which pings could be received."""
        self._held_seconds = HOLD_SECONDS
        """If the engine is off for at most this long, no ping is lost, because the console holds them meanwhile."""

    def record_restore(self) -> None:
        """Record that the state came from a backup. The pings since then are lost, however recent the backup is."""
        self._held_seconds = 0.0
        for job in self.jobs.values():
            job.state.runs.record_restore()

    def resume(self, at: float) -> None:
        """Record that no ping could be received since the last :meth:`evaluate`."""
        for job in self.jobs.values():
            job.record_downtime(min(self.listening_at, at), at, self._held_seconds)
        self.listening_at = at
        self._held_seconds = HOLD_SECONDS

    def follow_clock_step(self, seconds: float) -> None:
        """Record that the clock was set forward by these seconds, or back if they are negative."""
        for job in self.jobs.values():
            job.follow_clock_step(seconds)

    def expects_ping(self, at: float) -> bool:
        """Return whether a ping is due about now, so that ``listening_at`` should be stored often.

        After a crash, the engine counts as off since that time, and a job is not blamed for a ping that was due then.
        """
        return any(job.expects_ping(at) for job in self.jobs.values())

    def receive(self, service: str, ping: Ping, at: float) -> list[IncidentEvent]:
        """Apply a job's ping."""
        self._job(service, at).receive(ping, at)
        return self._follow(service, at)

    def evaluate(self, at: float) -> list[IncidentEvent]:
        """Check every deadline, and close the incidents of jobs that are no longer configured."""
        self.listening_at = at
        events = [self._close(name, NO_LONGER_WATCHED, at) for name in sorted(self.open.keys() - self._schedules)]
        for name in self._schedules:
            self._job(name, at).advance(at)
            events += self._follow(name, at)
        return events

    def _job(self, service: str, at: float) -> Job:
        if service not in self.jobs:
            self.jobs[service] = Job(self._schedules[service], JobState(counted_from=at), self._inventory.time_zone)
        return self.jobs[service]

    def _follow(self, service: str, at: float) -> list[IncidentEvent]:
        """Open, update or close a job's incident to match its state."""
        failure, incident = self.jobs[service].failure, self.open.get(service)
        if incident is None or incident.job is None:
            return self._open(service, failure, at) if failure else []
        returns = incident.job.returns
        if failure is None:
            return self._recover(service, incident, at) if returns else [self._close(service, RECOVERED, at)]
        if returns:
            # ``recovery`` is set if the job has succeeded in between. This failure then begins a further return.
            since = failure.at if incident.recovery else returns.since
            returns = returns.after(since, at - since)
        # A job's incident has a single example, which is its latest failure.
        is_same_failure = incident.examples[0].at == failure.at and incident.job.since == failure.since
        if is_same_failure and returns == incident.job.returns:
            return []
        details = self._details(service, failure, returns)
        details["first_failure_at"] = incident.first_failure_at
        if returns and incident.recovery:
            details["faults"] = _with_further_fault(incident, incident.recovery.last_failure_at, details, at)
        updated = replace(with_details(incident, details), recovery=None)
        event = IncidentEvent(incident=updated, event="updated", at=at, reason=FIGURES)
        # ``lasting`` is the number of the latest return that has lasted long enough to page.
        if returns and incident.job.returns and returns.lasting > incident.job.returns.lasting:
            event = append_event(updated, "paged", at, STAYS_DOWN)
        self.open[service] = event.incident
        return [event]

    def _recover(self, service: str, incident: Incident, at: float) -> list[IncidentEvent]:
        """Follow the recovery from a return, and close the incident only once that recovery has lasted."""
        recovery = incident.recovery or RecoveryEvidence.reported_end(at, quiet_seconds=RETURN_RECOVERY_SECONDS)
        recovered_at = recovery.last_failure_at  # for a reported end, this field holds the time of that end
        faults = tuple(replace(each, until=each.until or recovered_at) for each in incident.faults)
        self.open[service] = replace(incident, recovery=recovery, faults=faults)
        if at - recovered_at >= RETURN_RECOVERY_SECONDS:
            return [self._close(service, RECOVERED, at)]
        if incident.recovery:  # the recovery has been recorded already
            return []
        return [IncidentEvent(incident=self.open[service], event="updated", at=at, reason=FIGURES)]

    def _is_return(self, service: str, at: float) -> bool:
        """Return whether people heard of the job's recovery a short while ago."""
        closed = self.closed.get(service)
        if closed is None or closed.closed_reason != RECOVERED or at - (closed.closed_at or 0.0) > RETURN_SECONDS:
            return False
        status = self._triage.alert(closed.id)
        # People knew of that failure if it had paged, or if it was itself a return and was not muted.
        return status is not None and (status.has_paged or bool(status.returns and not status.muted_by))

    def _open(self, service: str, failure: JobFailure, at: float) -> list[IncidentEvent]:
        if self._is_return(service, at):
            details = self._details(service, failure, Returns(failure.at))
            reopened = with_details(reopen_incident(self.closed.pop(service), at, failure.since), details, "page")
            event = append_event(reopened, "reopened", at, RETURNED)
            self.open[service] = event.incident
            return [event]
        detection = Detection(AlarmSignal.PAGE, failure.reason, at, self._details(service, failure), "job")
        if service in self.closed and int(self.closed[service].opened_at) == int(at):
            # An id has its opening time in whole seconds, so the number of pings keeps the two ids apart.
            detection = replace(detection, key=f"job{self.jobs[service].state.pings}")
        events = open_incident(detection)
        self.open[service] = events[-1].incident
        return events

    def _close(self, service: str, reason: str, at: float) -> IncidentEvent:
        event = close_incident(self.open.pop(service), at, reason)
        self.closed[service] = event.incident
        return event

    def _details(self, service: str, failure: JobFailure, returns: Returns | None = None) -> IncidentDetails:
        job = self.jobs[service]
        example = FailureExample(
            at=failure.at, host="", reason=failure.reason, check=service, operation="", body=failure.output or None
        )
        return IncidentDetails(
            source=DetectorKind.JOB,
            scope=Scope(service=service),
            operations=("read",),
            side="server",
            first_failure_at=failure.since,
            summary=with_name(service, _SUMMARIES.get(failure.reason, "the job has not pinged in time")),
            examples=(example,),
            blast_radius=BlastRadius(resources=(service,)),
            services=(service,),
            cause=min(self._failing_needs(service), default=None),
            job=JobRuns(
                schedule=job.schedule.description,
                last_ping_at=job.state.last_ping_at,
                last_success_at=job.state.last_success_at,
                since=failure.since,
                exit_status=failure.exit_status,
                note=failure.note,
                returns=returns,
            ),
        )

    def _failing_needs(self, service: str) -> set[str]:
        """Return the services that ``service`` needs and that have an open page."""
        needed = self._inventory.dependencies_of(service)
        if not needed:
            return set()
        pages = [each for each in self._triage.incidents.values() if each.incident.severity == "page"]
        return needed & {page.incident.service_of(a) for page in pages for a in page.alerts if a.phase == "firing"}

    def is_failing(self, incident: Incident, since: float) -> bool:
        """Return whether a job still fails, judged by its runs from the time ``since`` on.

        An older failure counts only if the next run is overdue, or is too far off to wait for.
        """
        job = self.jobs.get(incident.scope.service)
        if job is None or job.failure is None:
            return False
        if job.failure.at >= since:
            return True
        due_at = job.schedule.next_due(since)
        return due_at - since > NEXT_RUN_SECONDS or self.listening_at >= due_at + job.schedule.grace_seconds

    def resolve(self, incident_id: str, reason: str, at: float) -> list[IncidentEvent]:
        """Close an incident for an operator. There are no events if it is not one of this detector's."""
        services = [name for name, incident in self.open.items() if incident.id == incident_id]
        for name in self.jobs.keys() & services:
            self.jobs[name].dismiss_failure(at)
        return [self._close(name, reason, at) for name in services]

    def incidents(self) -> list[Incident]:
        """Return the open incidents, and each job's last closed one."""
        return [*self.open.values(), *self.closed.values()]

    def state(self) -> _StoredJobDetector:
        """Return the state to store in a snapshot."""
        closed = {name: incident for name, incident in self.closed.items() if name in self._schedules}
        return _StoredJobDetector(
            {name: job.state for name, job in self.jobs.items()}, self.open, closed, self.listening_at
        )

    def load(self, state: Any) -> None:
        """Restore a decoded :meth:`state`."""
        stored = msgspec.convert(state, _StoredJobDetector)
        self.jobs, self.open, self.closed, self.listening_at = {}, stored.open, stored.closed, stored.listening_at
        self.load_newer(msgspec.convert(stored.jobs, dict[str, JobState]))

    def load_newer(self, states: Mapping[str, JobState]) -> None:
        """Restore the states of configured jobs that include more pings than the current ones."""
        for name, state in states.items():
            if name in self._schedules and (name not in self.jobs or state.pings > self.jobs[name].state.pings):
                self.jobs[name] = Job(self._schedules[name], state, self._inventory.time_zone)


def _with_further_fault(old: Incident, recovered_at: float, new: IncidentDetails, at: float) -> tuple[Fault, ...]:
    """Return the faults of a job that has failed again while its recovery was watched.

    A fault is one time of failing within the incident. An incident that has had only one lists none, so that first
    fault is built here from the incident itself.
    """
    (service,) = old.services

    def fault(since: float, until: float | None, found_at: float, summary: str) -> Fault:
        summary = without_name(service, summary)
        return Fault(service=service, since=since, until=until, found_at=found_at, summary=summary)

    if len(old.faults) >= MAX_FAULTS:  # there is no room for another, so the last one goes on
        return (*old.faults[:-1], replace(old.faults[-1], until=None))
    earlier = old.faults or (
        fault(since=old.first_failure_at, until=recovered_at, found_at=old.opened_at, summary=old.summary),
    )
    further = fault(since=max(recovered_at, new["job"].since), until=None, found_at=at, summary=new["summary"])
    return (*earlier, further)
