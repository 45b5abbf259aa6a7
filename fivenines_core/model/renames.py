"""Translate the former names of services in stored results into their current names (pure).

Counts stay in the ledger under the name that they were recorded with. They are translated where they are read: in the
ledger's reader, and where the alarm engine takes in the feed.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace

from msgspec import structs

from fivenines_core.model.resources import owner_of, service_of, with_owner
from fivenines_core.wire.observation import Observation
from fivenines_core.wire.part import ServiceOrPart
from fivenines_core.wire.series import FeedEntry, PartReadings, Reading, Series


@dataclass(frozen=True, slots=True)
class Renames:
    """``current`` maps each former name of a service to its current name. It is false if there are none."""

    current: Mapping[str, str] = field(default_factory=dict)

    def __bool__(self) -> bool:
        return bool(self.current)

    def name(self, stored: str) -> str:
        """Return the current form of a service's name, or of a route's, such as ``shop/checkout``."""
        service = owner_of(stored)
        return with_owner(stored, self.current[service]) if service in self.current else stored

    def of[Named: ServiceOrPart](self, stored: Named) -> Named:
        """Return a service or part under the service's current name."""
        if stored.service not in self.current:
            return stored
        return replace(stored, service=self.current[stored.service])

    def resource(self, stored: str, operation: str) -> str:
        """Return the current form of a resource. A database table that has a former name is left alone."""
        return self.name(stored) if service_of(stored, operation) else stored

    def all_names(self, name: str) -> list[str]:
        """Return every name under which a service or route may be stored, the current one first."""
        service = owner_of(self.name(name))
        formers = (former for former, current in self.current.items() if current == service)
        return [with_owner(name, known) for known in (service, *formers)]

    def series(self, series: Series) -> Series:
        """Return a series under its current name."""
        resource = self.resource(series.resource, series.operation) if self.current else series.resource
        return series if resource == series.resource else structs.replace(series, resource=resource)

    def observation(self, observation: Observation) -> Observation:
        """Return a probe's result under its current name."""
        resource = self.resource(observation.resource, observation.operation)
        return observation if resource == observation.resource else structs.replace(observation, resource=resource)

    def entry(self, entry: FeedEntry) -> FeedEntry:
        """Return a feed entry under current names. Spools and replays deliver results from before a rename."""
        if not self.current:
            return entry
        readings, excluded = (tuple(map(self._reading, group)) for group in (entry.readings, entry.excluded))
        times = entry.traffic_times
        if times:
            times = replace(
                times, service=self.name(times.service), past=self._parts(times.past), missed=self._parts(times.missed)
            )
        return structs.replace(
            entry,
            readings=readings,
            excluded=excluded,
            by_part=self._parts(entry.by_part),
            only_for_alerts=self._parts(entry.only_for_alerts),
            traffic_times=times,
        )

    def _parts(self, by_part: tuple[PartReadings, ...]) -> tuple[PartReadings, ...]:
        return tuple(replace(parts, series=self.series(parts.series)) for parts in by_part)

    def _reading(self, reading: Reading) -> Reading:
        if (series := self.series(reading.series)) is reading.series:
            return reading
        return replace(reading, series=series, failures=tuple(map(self.observation, reading.failures)))


NO_RENAMES = Renames()
