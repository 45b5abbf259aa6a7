"""Keep one incident open for each job that has missed a heartbeat or reported a failure (pure).

Pings are not part of the feed, and the times here are those of the engine's own clock. :mod:`cfa.engine.pings` says
how this state is made durable.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from typing import Any

import msgspec

from cfa.detectors.rules.job_state import FAILED, UNFINISHED, Job, JobFailure, JobState
from cfa.incidents.incident import BlastRadius, FailureExample, Incident, IncidentEvent, JobRuns
from cfa.incidents.lifecycle import AlarmSignal, Detection, IncidentDetails, close_incident, open_incident, with_details
from cfa.incidents.removal import NO_LONGER_WATCHED
from cfa.incidents.triage import Triage
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.ping import Ping

RECOVERED = "recovered"
NEXT_RUN_SECONDS = 3_600.0
"""A page that was held back waits for the job's next run only if that is due within this time."""
_SUMMARIES = {FAILED: "the job reported a failure", UNFINISHED: "the job started and did not finish"}


class _StoredState(msgspec.Struct):
    jobs: dict[str, JobState] = {}
    open: dict[str, Incident] = {}
    closed: dict[str, Incident] = {}
    listening_at: float = 0.0


class JobDetector:
    """The jobs by service, and each one's ``open`` or latest ``closed`` incident.

    ``recipients`` returns the destinations of an incident's page.
    """

    def __init__(self, inventory: Inventory, triage: Triage, recipients: Callable[[Incident], Iterable[str]]) -> None:
        self._inventory, self._triage, self._recipients = inventory, triage, recipients
        services = sorted(
            (service for service in inventory.services.values() if service.job),
            key=lambda service: len(inventory.needed_by(service.name)),  # a cause must page before its effects
        )
        self._schedules = {service.name: service.job for service in services if service.job}
        self.jobs: dict[str, Job] = {}
        self.open: dict[str, Incident] = {}
        self.closed: dict[str, Incident] = {}
        self.listening_at = 0.0
        """The latest time at which pings could be received."""

    def resume(self, at: float) -> None:
        """Record that no ping could be received since the last :meth:`evaluate`."""
        for job in self.jobs.values():
            job.record_downtime(min(self.listening_at, at), at)
        self.listening_at = at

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
            self.jobs[service] = Job(self._schedules[service], JobState(counted_from=at))
        return self.jobs[service]

    def _follow(self, service: str, at: float) -> list[IncidentEvent]:
        """Open or close a job's incident to match its state. Further failures update it without a notification."""
        failure, incident = self.jobs[service].state.failure, self.open.get(service)
        if failure is None:
            return [self._close(service, RECOVERED, at)] if incident else []
        if incident is None:
            return self._open(service, failure, at)
        if incident.examples[0].at != failure.at:
            details = self._details(service, failure)
            details["first_failure_at"] = incident.first_failure_at
            self.open[service] = with_details(incident, details)
        return []

    def _open(self, service: str, failure: JobFailure, at: float) -> list[IncidentEvent]:
        detection = Detection(AlarmSignal.PAGE, failure.reason, at, self._details(service, failure), "job")
        if service in self.closed and int(self.closed[service].opened_at) == int(at):  # ids count whole seconds
            detection = replace(detection, key=f"job{self.jobs[service].state.pings}")
        events = open_incident(detection)
        self.open[service] = events[-1].incident
        return events

    def _close(self, service: str, reason: str, at: float) -> IncidentEvent:
        event = close_incident(self.open.pop(service), at, reason)
        self.closed[service] = event.incident
        return event

    def _details(self, service: str, failure: JobFailure) -> IncidentDetails:
        job, needed = self.jobs[service], self._inventory.needed_by(service)
        failing = {name for cause in self._failing_needs(service) for name in _failing_services(cause)}
        example = FailureExample(
            at=failure.at, host="", reason=failure.reason, endpoint=service, operation="", body=failure.output or None
        )
        return IncidentDetails(
            scope={"service": service},
            operations=("read",),
            side="server",
            first_failure_at=failure.since,
            summary=f"{service}: {_SUMMARIES.get(failure.reason, 'the job has not pinged in time')}",
            examples=(example,),
            blast_radius=BlastRadius(tables=(service,)),
            services=(service,),
            cause=min(needed & failing, default=None),
            job=JobRuns(
                schedule=job.schedule.description,
                last_ping_at=job.state.last_ping_at,
                last_success_at=job.state.last_success_at,
                since=failure.since,
                exit_status=failure.exit_status,
            ),
        )

    def _failing_needs(self, service: str) -> list[Incident]:
        """Return the open pages about services that ``service`` needs."""
        needed = self._inventory.needed_by(service)
        incidents = (triaged.incident for triaged in self._triage.incidents.values()) if needed else ()
        return [
            incident
            for incident in incidents
            if incident.state == "open" and incident.severity == "page" and needed & _failing_services(incident)
        ]

    def explaining_ids(self, incident: Incident) -> list[str]:
        """Return the pages about a needed service that have reached everyone whom a job's page would reach."""
        causes = self._failing_needs(incident.scope["service"])
        recipients = set(self._recipients(incident)) if causes else set()
        return [
            cause.id
            for cause in causes
            if self._triage.incidents[cause.id].told
            and not self._triage.incidents[cause.id].muted_by
            and recipients.issubset(self._recipients(cause))
        ]

    def is_failing(self, incident: Incident, since: float) -> bool:
        """Return whether a job still fails, after the chance to recover that it has had ``since`` then."""
        job = self.jobs.get(incident.scope["service"])
        if job is None or job.state.failure is None:
            return False
        if job.state.failure.at >= since:
            return True
        due_at = job.schedule.next_due(since)
        return due_at - since > NEXT_RUN_SECONDS or self.listening_at >= due_at + job.schedule.grace_seconds

    def resolve(self, incident_id: str, reason: str, at: float) -> list[IncidentEvent]:
        """Close an incident for an operator. There are no events if it is not one of this detector's."""
        services = [name for name, incident in self.open.items() if incident.id == incident_id]
        for name in self.jobs.keys() & services:
            self.jobs[name].dismiss_failure(at)
        return [self._close(name, reason, at) for name in services]

    def state(self) -> _StoredState:
        """Return the state to store in a snapshot."""
        closed = {name: incident for name, incident in self.closed.items() if name in self._schedules}
        return _StoredState({name: job.state for name, job in self.jobs.items()}, self.open, closed, self.listening_at)

    def load(self, state: Any) -> None:
        """Restore a decoded :meth:`state`."""
        stored = msgspec.convert(state, _StoredState)
        self.jobs, self.open, self.closed, self.listening_at = {}, stored.open, stored.closed, stored.listening_at
        self.load_newer(stored.jobs)

    def load_newer(self, states: Mapping[str, JobState]) -> None:
        """Restore the states of configured jobs that include more pings than the current ones."""
        for name, state in states.items():
            if name in self._schedules and (name not in self.jobs or state.pings > self.jobs[name].state.pings):
                self.jobs[name] = Job(self._schedules[name], state)


def _failing_services(incident: Incident) -> set[str]:
    if incident.affected:
        return {part.service for part in incident.affected if part.state == "failing"}
    return {incident.scope["service"]} if "service" in incident.scope else set()
