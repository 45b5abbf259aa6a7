"""Build the headline for a failure of a ``dynamodb:`` service: where it fails, how, and on which request (pure).

For example: ``orders, az1 (10.0.1.5): HTTP 500 on orders``. The incident summary starts with it.
"""

from collections.abc import Collection, Iterable, Mapping

from cfa.phrases.failures import failure_and_request
from cfa.statistics.cube import AttemptPath
from fivenines_core.model.resources import service_of
from fivenines_core.wire.incident import FailureExample


def services_of(paths: Iterable[AttemptPath]) -> frozenset[str]:
    """Return the services of these paths, or an empty set if any path belongs to the bundled store."""
    services = {service_of(path.resource, path.operation) for path in paths}
    return frozenset() if None in services else frozenset(name for name in services if name)


def failure_headline(
    scope: Mapping[str, str],
    paths: Collection[AttemptPath],
    reasons: Mapping[str, int],
    failures: Collection[FailureExample],
) -> str:
    """Return the headline, without statistics. ``paths`` covers all failures; ``failures`` holds some examples."""
    top_reason = max(reasons, key=lambda reason: (reasons[reason], reason), default="")
    return f"{_describe_location(scope, paths, failures)}: {failure_and_request(top_reason, failures)}"


def _describe_location(
    scope: Mapping[str, str], paths: Collection[AttemptPath], failures: Collection[FailureExample]
) -> str:
    """Return the service names, plus the zone and address if all failures share them."""
    services = sorted(services_of(paths))
    name = " and ".join(services) if len(services) < 3 else f"{len(services)} services"
    if "region" in scope and len(services) > 1:
        return f"{name} in region {scope['region']}"
    zones, routers = {path.address_zone for path in paths}, {path.address for path in paths}
    addresses = {f.address.rpartition(":")[0].strip("[]") for f in failures if f.address}
    zone = scope.get("zone") or (next(iter(zones)) if len(zones) == 1 else None)
    address = next(iter(addresses)) if len(addresses) == len(routers) == 1 else None
    return name + (f", {zone}" if zone else "") + (f" ({address})" if address else "")
