"""Turn routes into services, in the form in which one would write them in the file (pure)."""

from collections.abc import Sequence
from hashlib import sha256
from typing import Any

from canary.config.checks import AddressedCheck
from cfa.config.alerts import MAX_LINE_CHARS
from fivenines.config import Config
from fivenines.config.discover import DiscoveredService, KubernetesEntry
from fivenines.kubernetes.annotations import check_settings, service_settings
from fivenines.kubernetes.route import Route

MAX_NAME_CHARS = 64
_DIGEST_CHARS = 8


def service_name(host: str) -> str:
    """Return the name of a host's service. A host that is too long for a name is cut, and told apart by a digest."""
    if len(host) <= MAX_NAME_CHARS:
        return host
    digest = sha256(host.encode()).hexdigest()[:_DIGEST_CHARS]
    return f"{host[: MAX_NAME_CHARS - _DIGEST_CHARS - 1]}_{digest}"  # no host has an underscore


def written_names(config: Config) -> set[str]:
    """Return the names that the file has for itself: its services, their former names, and the hosts that it checks."""
    inventory = config.cfa.inventory
    checks = [check for check in config.canary.checks if isinstance(check, AddressedCheck)]
    hosts = {service_name(check.host_and_port[0].lower().rstrip(".")) for check in checks}
    return {*inventory.services, *inventory.renames.current, *hosts}


def services_of(routes: Sequence[Route], config: Config) -> dict[str, DiscoveredService]:
    """Return a service for each host that has worked, unless the file has it. The oldest ``routes`` come first."""
    written = written_names(config)
    by_service: dict[str, list[tuple[Route, KubernetesEntry]]] = {}
    for route in routes:
        name = service_name(route.host)
        entry = route.entry_among(config.discovery_entries)
        if entry and route.scheme and name not in written:
            by_service.setdefault(name, []).append((route, entry))
    return {name: _service_of(by_service[name]) for name in sorted(by_service)}


def _service_of(routes: Sequence[tuple[Route, KubernetesEntry]]) -> DiscoveredService:
    """Return one host's service. Where its routes disagree, the oldest decides."""
    oldest, its_entry = routes[0]
    of_entry = {
        "group": oldest.namespace[:MAX_LINE_CHARS],
        "page_after": its_entry.page_after,
        "objective": its_entry.objective,
        "team": its_entry.team,
    }
    chosen: dict[str, Any] = {}
    checks: dict[str, dict[str, Any]] = {}
    for route, entry in routes:
        assert route.scheme is not None
        chosen = service_settings(route, entry) | chosen
        checks.setdefault(route.probed_path, check_settings(route, route.scheme, entry))
    settings = {key: value for key, value in (of_entry | chosen).items() if value is not None}
    origins = tuple(route.origin for route, _ in routes)
    return DiscoveredService(settings | {"checks": list(checks.values())}, origins)
