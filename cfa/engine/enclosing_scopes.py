"""Learn from the probes which zone and which service each machine belongs to (pure).

A scope says what an incident or a silence is about, such as ``Scope(address="10.0.0.5:443")``. A silence for a zone
must also cover the addresses in that zone, and a silence for a service must cover the checks of that service. No
configuration says what belongs where, so this module learns it from the *paths* that probes have taken.

A path names the canary host, the check, the address and the storage node of a probe. In the path of a check,
``resource`` is the service.
"""

from collections.abc import Mapping

from cfa.detectors.diagnosis.server_view import ServersView
from cfa.incidents.silence import expand_scope
from cfa.statistics.cube import AttemptPath, Cube
from fivenines_core.model.resources import service_of


class EnclosingScopes:
    """The zone and the service of each known machine.

    ``cube`` holds the growing list of all paths seen so far. ``servers`` adds the zones of the servers whose metrics
    are scraped.
    """

    def __init__(self, region: str, cube: Cube, servers: ServersView) -> None:
        self._region = region
        self._cube = cube
        self._servers = servers
        self._paths_read = 0
        self._zones: dict[str, str] = {}
        self._services: dict[str, str | None] = {}
        """The service that each check or address belongs to; None if it belongs to several or to none."""

    def expand(self, scope: Mapping[str, str]) -> Mapping[str, str]:
        """Return a scope with its enclosing region, zone and service, where they are known."""
        for path in self._cube.paths[self._paths_read :]:
            self._learn(path)
        self._paths_read = len(self._cube.paths)
        zones = {name: target.zone for name, target in self._servers.targets.items()} | self._zones
        services = {name: service for name, service in self._services.items() if service}
        return expand_scope(scope, self._region, zones, services)

    def _learn(self, path: AttemptPath) -> None:
        machines = ((path.host, path.observer_zone), (path.address, path.address_zone), (path.node, path.node_zone))
        for name, zone in machines:
            if name and zone:
                self._zones[name] = zone
        service = service_of(path.resource, path.operation)
        for name in (path.check, path.address):
            if not name:
                continue
            # An address that several services share, such as a proxy's, is not covered by a silence for one of them.
            is_shared = name in self._services and self._services[name] != service
            self._services[name] = None if is_shared else service
