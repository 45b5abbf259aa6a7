"""Translate the stored columns of a series into the subject that its counts are about (pure).

Stored series keep the columns of a database: a service is stored as ``table``, a check as ``endpoint``, and an address
as ``router``.
"""

from typing import NamedTuple

from fivenines_core.wire.observation import OperationClass
from fivenines_core.wire.series import Series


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


def subject_of(series: Series) -> Subject | None:
    """Return the subject of a canary's series, or None if the series is not about a check."""
    if not is_check(series.operation):
        return None
    return Subject(series.table, series.endpoint or series.table, series.router, series.router_zone, series.zone)
