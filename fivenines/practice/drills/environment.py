"""The interfaces through which a drill reaches the system under test, real or simulated (pure)."""

from collections.abc import Callable
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass
from typing import Any, Protocol

from cluster.config.topology import Topology
from cluster.faults.fault import Fault
from fivenines.practice.drills.figures import MetricsByServer


class FaultInjector(Protocol):
    """Injects and removes faults, and raises ControlError if a request is rejected.

    Implemented by :class:`fivenines.practice.demo.control.ControlClient`.
    """

    async def add(self, fault: Fault, lasts: float | None = None) -> dict[str, Any]:
        """Inject a fault; return its ``id`` and ``in_force_at``, the time it took effect in UTC epoch seconds."""
        ...

    async def remove(self, identity: str) -> dict[str, Any]:
        """Remove the fault with this id."""
        ...

    async def faults(self) -> list[dict[str, Any]]:
        """Return the active faults."""
        ...


class AlarmEngineApi(Protocol):
    """The alarm engine's read API, implemented by :class:`fivenines.clients.alarm_engine.AlarmEngineClient`."""

    def status_json(self) -> dict[str, Any]:
        """Return the response to ``GET /v1/status``."""
        ...

    def incidents_json(self, state: str = "all", since: float | None = None) -> list[dict[str, Any]]:
        """Return the incidents from ``GET /v1/incidents``, newest first."""
        ...

    def pages_json(self, since: float) -> list[dict[str, Any]]:
        """Return the pages from ``GET /v1/pages``."""
        ...

    def gate(self, query: dict[str, Any]) -> dict[str, Any]:
        """Return the deployment gate's decision from ``GET /v1/gate``."""
        ...

    def mitigation(self) -> dict[str, Any]:
        """Return the response to ``GET /v1/mitigations``."""
        ...


class ZoneAdminApi(Protocol):
    """The admin API of the store's zones, implemented by :class:`fivenines.practice.demo.zone_states.ZoneAdminClient`."""

    async def states(self) -> list[dict[str, Any] | None]:
        """Return the state of every zone, or None for a zone that does not respond."""
        ...

    async def metrics(self, names: tuple[str, ...]) -> MetricsByServer:
        """Scrape at least these metrics from every router, storage node and zone that responds."""
        ...

    async def scrub(self) -> str:
        """Compare all replicas; return ``clean`` if all were compared and none differs, or else the problem."""
        ...

    async def scrub_regions(self) -> list[dict[str, Any]]:
        """Compare all global tables with the other regions now. Raise ControlError if a zone does not respond."""
        ...


class StoreApi(Protocol):
    """A client of the store's DynamoDB API, implemented by :class:`fivenines.practice.drills.store_client.DrillStoreClient`."""

    async def request(self, url: str, operation: str, parameters: dict[str, Any]) -> Any:
        """Send one request to one router, without retries; return a :class:`fivenines.practice.drills.store_client.StoreResponse`."""
        ...


@dataclass(frozen=True, slots=True)
class DrillEnvironment:
    """The clients and the topology of the region in which a drill runs.

    ``alarm_engine`` is polled every ``poll_seconds``. ``open_store_client`` returns a context manager for a store
    client; its requests go to the plain HTTP port of ``first_endpoint``. ``others`` are the other regions, except a
    witness region, which votes on writes but serves no global table.
    """

    control: FaultInjector
    alarm_engine: AlarmEngineApi
    zones: ZoneAdminApi
    topology: Topology
    first_endpoint: str
    open_store_client: Callable[[], AbstractAsyncContextManager[StoreApi]]
    poll_seconds: float = 0.25
    region: str = "local"
    others: tuple[DrillEnvironment, ...] = ()
