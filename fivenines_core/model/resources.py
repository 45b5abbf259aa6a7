"""Tell which service, check and address a series is about (pure).

A *resource* is a service such as ``shop``, a part of one such as ``shop/checkout``, or a database table. A *check*
probes a service, at each *address* of its servers. For DynamoDB, a series' ``check`` is the name of an endpoint, and
its ``address`` is a router. Only the operation tells the two apart, and no other module compares it with ``check``.
"""

from collections.abc import Sequence
from typing import NamedTuple

from fivenines_core.wire.categories import OperationClass
from fivenines_core.wire.part import parse_part
from fivenines_core.wire.series import Reading, Series
lazy from fivenines_core.wire.totals import TotalKey

STORE = "store"
"""The service of the database tables that belong to no other."""
WHOLE_STORE = "(store)"
"""A name for those tables that no configured service can have."""


class ProbedTarget(NamedTuple):
    """One check of a service at one address, as seen from one location.

    ``address`` is None if the check has a single address, or if its name did not resolve. ``zone`` is where that
    address runs, if known; ``location`` is where the canary runs.
    """

    service: str
    check: str
    address: str | None
    zone: str | None
    location: str


def is_check(operation: str) -> bool:
    """Return whether a stored operation is that of a check, rather than a request to a DynamoDB table."""
    return operation == OperationClass.CHECK


def are_only_checks(operations: Sequence[str]) -> bool:
    """Return whether there are operations, and all are those of checks."""
    return bool(operations) and all(map(is_check, operations))


def is_untrusted(series: Series, *, host_is_untrusted: bool) -> bool:
    """Return whether a series' counts are ignored because their host is untrusted.

    This never applies to checks, for which the canary has already decided whether to trust each single result.
    """
    return host_is_untrusted and not is_check(series.operation)


def trusted_readings(readings: tuple[Reading, ...], *, host_is_untrusted: bool) -> tuple[Reading, ...]:
    """Return those of a host's readings that are not set aside."""
    return tuple(each for each in readings if is_check(each.series.operation)) if host_is_untrusted else readings


def service_of(resource: str, operation: str = "") -> str | None:
    """Return the service that a resource belongs to, or None for an ordinary database table.

    The service ``shop`` appears as ``shop`` in its checks, and as ``shop/part`` otherwise. No DynamoDB table has
    ``/`` in its name. Without ``operation``, only the second form is recognised.
    """
    name, slash, _ = resource.partition("/")
    return name if name and (slash or is_check(operation)) else None


def service_of_key(key: TotalKey) -> str | None:
    """Return the service that a sum of the ledger is about, or None."""
    return service_of(key.resource or "", key.operation)


def counted_name(series: Series) -> str:
    """Return the series' resource, with a slash added if it is a whole service: ``shop`` becomes ``shop/``.

    :func:`service_of` can then tell the name from that of a database table, even without the series' operation.
    """
    return (
        f"{series.resource}/" if service_of(series.resource, series.operation) == series.resource else series.resource
    )


def owner_of(resource: str) -> str:
    """Return the service of a resource such as ``shop/checkout``, and any other resource as it is."""
    return resource.partition("/")[0]


def without_owner(resource: str) -> str:
    """Return the ``checkout`` of a resource such as ``shop/checkout``, and any other resource as it is."""
    part = parse_part(resource)
    return part.name if part else resource


def with_owner(resource: str, service: str) -> str:
    """Return a resource such as ``shop`` or ``shop/checkout`` with another service in place of ``shop``."""
    return service + resource.removeprefix(owner_of(resource))


def probed_target_of(series: Series) -> ProbedTarget | None:
    """Return what a canary's series has probed, or None if the series is not about a check."""
    if not is_check(series.operation):
        return None
    return ProbedTarget(
        series.resource, series.check or series.resource, series.address, series.address_zone, series.zone
    )
