"""Translate the stored columns of a series into the subject that its counts are about (pure).

Stored series keep the columns of a database: a service is stored as ``table``, a check as ``endpoint``, and an address
as ``router``. No other module compares an operation with ``check``.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from fivenines_core.wire.observation import OperationClass
from fivenines_core.wire.part import parse_part
from fivenines_core.wire.series import Reading, Series

if TYPE_CHECKING:
    from fivenines_core.wire.totals import TotalKey

STORE = "store"
"""The service of the database tables that belong to no other."""
WHOLE_STORE = "(store)"
"""A name for those tables that no configured service can have."""


class Subject(NamedTuple):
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


def is_recused(series: Series, *, host_is_recused: bool) -> bool:
    """Return whether a series' counts are ignored because their host is recused.

    This never applies to checks, for which the canary has already decided whether to trust each single result.
    """
    return host_is_recused and not is_check(series.operation)


def trusted_readings(readings: tuple[Reading, ...], *, host_is_recused: bool) -> tuple[Reading, ...]:
    """Return those of a host's readings that are not set aside."""
    return tuple(each for each in readings if is_check(each.series.operation)) if host_is_recused else readings


def service_of(table: str, operation: str = "") -> str | None:
    """Return the service that the ``table`` dimension names, or None if it names an ordinary database table.

    Counts of other services reuse the ``table`` dimension. The service ``shop`` appears as ``shop`` in its checks, and
    as ``shop/part`` otherwise. No DynamoDB table has ``/`` in its name. Without ``operation``, only the second
    form is recognised.
    """
    name, slash, _ = table.partition("/")
    return name if name and (slash or is_check(operation)) else None


def service_of_key(key: "TotalKey") -> str | None:
    """Return the service that a sum of the ledger is about, or None."""
    return service_of(key.table or "", key.operation)


def counted_name(series: Series) -> str:
    """Return the series' ``table``, with a slash added if it is a whole service: ``shop`` becomes ``shop/``.

    :func:`service_of` can then tell the name from that of a database table, even without the series' operation.
    """
    return f"{series.table}/" if service_of(series.table, series.operation) == series.table else series.table


def owner_of(table: str) -> str:
    """Return the service of a stored ``table`` such as ``shop/checkout``, and any other table as it is."""
    return table.partition("/")[0]


def without_owner(table: str) -> str:
    """Return the ``checkout`` of a stored ``table`` such as ``shop/checkout``, and any other table as it is."""
    part = parse_part(table)
    return part.name if part else table


def with_owner(table: str, service: str) -> str:
    """Return a stored ``table`` such as ``shop`` or ``shop/checkout`` with another service in place of ``shop``."""
    return service + table.removeprefix(owner_of(table))


def subject_of(series: Series) -> Subject | None:
    """Return the subject of a canary's series, or None if the series is not about a check."""
    if not is_check(series.operation):
        return None
    return Subject(series.table, series.endpoint or series.table, series.router, series.router_zone, series.zone)
