"""Find deployments in the versions that services report, and keep each service's latest (pure).

A *reporter* is one check that reads a header, or all of a service's servers together. Two reporters of one service may
name different programs, such as a front end and an API, so a version can be replaced only at a reporter that had it.

The database keeps the earlier deployments (:mod:`cfa.state.deployment_rows`).
"""

from typing import Any

import msgspec

from cfa.config import CfaConfig
from fivenines_core.model.resources import service_of
from fivenines_core.wire.categories import Level, Source
from fivenines_core.wire.deployment import Deployment, DeploymentSource
from fivenines_core.wire.marks import ServiceName, Timestamp
from fivenines_core.wire.series import FeedEntry, Reading
from fivenines_core.wire.versions import VERSIONS_MAX, plain_version

REPLACED_SECONDS = 600
REPLACED_RESPONSES = 100
"""A version has been replaced once it has been unseen for that long, and for this many responses of others."""
FIRST_ROUNDS = 3
MAX_FIRST_SECONDS = 600
"""The versions in a reporter's first rounds of probes or scrapes were there before. Its servers may differ."""
SAME_ROLLOUT_SECONDS = 3600
"""To record the version of the latest deployment again within this time adds none."""
SERVERS = ""
"""The name of the servers as a reporter. The others have the names of their checks."""


class _Reporter(msgspec.Struct):
    """``responses`` counts all that have named a version."""

    is_new_until: Timestamp
    responses: int = 0


class _VersionSighting(msgspec.Struct):
    """A version's latest sighting or record, with each reporter's ``responses`` when that one last saw it."""

    at: Timestamp
    responses: dict[str, int] = {}


class ServiceVersions(msgspec.Struct):
    """One service's reporters by name, their sightings by version, and its latest deployment."""

    reporters: dict[str, _Reporter] = {}
    sightings: dict[str, _VersionSighting] = {}
    latest: Deployment | None = None

    def is_running(self, version: str, at: float) -> bool:
        """Return whether a version is known, and has not been replaced by the time ``at``."""
        sighting = self.sightings.get(version)
        if sighting is None:
            return False
        if at - sighting.at < REPLACED_SECONDS:
            return True
        of_others = (self.reporters[name].responses - then for name, then in sighting.responses.items())
        return max(of_others, default=0) < REPLACED_RESPONSES

    def add_version(self, version: str, at: float) -> None:
        """Count a version as running. The one that has been unseen for the longest may have to make room."""
        self.sightings[version] = _VersionSighting(at)
        if len(self.sightings) > 2 * VERSIONS_MAX:
            del self.sightings[min(self.sightings, key=lambda each: self.sightings[each].at)]


class DeploymentTracker:
    """The versions of all services. ``unsaved`` has the deployments that the next commit must store."""

    stored_type = dict[ServiceName, ServiceVersions]

    def __init__(self, config: CfaConfig) -> None:
        self._config = config
        self.services: dict[str, ServiceVersions] = {}
        self.unsaved: list[Deployment] = []

    def ingest(self, entry: FeedEntry, at: float) -> None:
        """Look at the versions in a feed entry, which was received at ``at``."""
        totals = (parts.total() for parts in entry.by_part if parts.series.software_version)
        for reading in (*entry.readings, *totals):
            series = reading.series
            if series.software_version and series.level is Level.ATTEMPT:
                service = service_of(series.resource, series.operation)
                if service and service in self._config.inventory.services:
                    self._see(service, plain_version(series.software_version), reading, min(reading.at, at))

    def _see(self, service: str, version: str, reading: Reading, at: float) -> None:
        if service not in self.services:
            self.services[service] = ServiceVersions()
        versions = self.services[service]
        is_probe = reading.series.source is Source.CANARY
        name = reading.series.check or SERVERS
        if name not in versions.reporters:
            round_seconds = self._config.services.get(service, 0) if is_probe else reading.covered_seconds
            versions.reporters[name] = _Reporter(at + min(FIRST_ROUNDS * round_seconds, MAX_FIRST_SECONDS))
        reporter = versions.reporters[name]

        if not versions.is_running(version, at):
            versions.add_version(version, at)
            if at > reporter.is_new_until:
                source: DeploymentSource = "checks" if is_probe else "servers"
                self._add(Deployment(service=service, version=version, at=float(at), source=source))
        reporter.responses += sum(reading.counts.values())
        # A version from a late result may be the oldest, and have made room at once.
        if sighting := versions.sightings.get(version):
            sighting.at = max(sighting.at, at)
            sighting.responses[name] = reporter.responses

    def record(self, service: str, version: str, at: float, by: str) -> None:
        """Add a deployment that an operator reports. Its version then counts as running, so its sighting adds none."""
        versions = self.services.setdefault(service, ServiceVersions())
        latest = versions.latest
        is_repeated = latest is not None and latest.version == version and at - latest.at < SAME_ROLLOUT_SECONDS
        if is_repeated and versions.is_running(version, at):
            return
        versions.add_version(version, at)
        self._add(Deployment(service=service, version=version, at=at, source="operator", by=by))

    def _add(self, deployment: Deployment) -> None:
        self.unsaved.append(deployment)
        versions = self.services[deployment.service]
        # A canary that was cut off may report a version after a later one has been deployed.
        if versions.latest is None or versions.latest.at <= deployment.at:
            versions.latest = deployment

    def latest(self, service: str) -> Deployment | None:
        """Return a service's latest deployment, or None if it has had none."""
        return self.services[service].latest if service in self.services else None

    def take_unsaved(self) -> tuple[Deployment, ...]:
        """Return the deployments since the last call."""
        unsaved = tuple(self.unsaved)
        self.unsaved = []
        return unsaved

    def state(self) -> dict[str, ServiceVersions]:
        """Return the state to store in a snapshot."""
        return self.services

    def load(self, state: dict[str, Any]) -> None:
        """Restore a decoded :meth:`state`, without the services that are no longer configured."""
        configured = {name: each for name, each in state.items() if name in self._config.inventory.services}
        self.services = msgspec.convert(configured, dict[str, ServiceVersions])
