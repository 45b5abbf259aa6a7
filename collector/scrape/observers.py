"""Tell from the labels of a series in Prometheus who counted it: which client, or the servers of which zone (pure)."""

from collections.abc import Mapping
from typing import NamedTuple

from collector.config.scrape import ScrapeTarget
from collector.ingest.shape import TEXT_LENGTH_MAX
from fivenines_core.wire.traffic import TrafficSource

ZONE_LABELS = ("topology_kubernetes_io_zone", "cloud_availability_zone", "availability_zone", "zone")
NAMES_MAX = 20
"""The limit on a service's zones, on its clients' instances and on their jobs. Each multiplies the stored series."""


class Observer(NamedTuple):
    """The ``host`` and ``zone`` under which counts are stored."""

    host: str
    zone: str


class Observers:
    """The observers behind one Prometheus server. What cannot be told apart is counted under the target itself."""

    def __init__(self, counted_by: TrafficSource, target: ScrapeTarget) -> None:
        self._counted_by = counted_by
        self._target = target
        self._zones: set[str] = set()
        self._instances: set[str] = set()
        self._jobs: set[str] = set()

    def of(self, labels: Mapping[str, str]) -> Observer:
        """Return who counted a series."""
        if self._counted_by == "clients":
            return Observer(self._client(labels), self._target.zone)
        return Observer(self._target.name, self._zone(labels))

    def _client(self, labels: Mapping[str, str]) -> str:
        job = labels.get("job", "")
        instance = f"{job}/{labels.get('instance', '')}".strip("/")
        if _admit(instance, self._instances):
            return instance
        return job if _admit(job, self._jobs) else self._target.name

    def _zone(self, labels: Mapping[str, str]) -> str:
        zone = next(filter(None, map(labels.get, ZONE_LABELS)), "")
        return zone if _admit(zone, self._zones) else self._target.zone


def _admit(name: str, known: set[str]) -> bool:
    """Add a valid name while there is room, and return whether it is known."""
    if len(known) < NAMES_MAX and 0 < len(name) <= TEXT_LENGTH_MAX and name.isprintable():
        known.add(name)
    return name in known
