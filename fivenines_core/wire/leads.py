"""Say where a service's failed requests are, as against its good ones (pure).

A *field* is something that requests differ in, such as their route or their upstream. A lead is a value of a field
that has most of the failures, and is clearly worse than the field's other values. Strangers may have written the values.
"""

from dataclasses import dataclass
from typing import NamedTuple

from fivenines_core.wire.marks import Timestamp

ROUTE, METHOD, UPSTREAM, HOST = "route", "method", "upstream", "host"
LOST_HOST, LOST_STATUS = "host without a route", "status without a route"
"""Only the requests that failed because a proxy has lost their route have these two fields."""
ABSENT = ""
"""The value of a field that a request lacks."""
RARE = "…"
"""It stands for all values that have too few failures to be tallied by name."""
HOLD_SECONDS = 60
"""Leads stay valid for this long after their counts, because a busy log with few failures is tallied only this often."""


class TallyRow(NamedTuple):
    """The requests of one part that have the same ``values``, one for each of the ``fields`` of its :class:`FieldTally`.

    ``client`` is a serial number that stands for the address from which the failed requests came. ``request_id`` is that
    of a failed one, if any.
    """

    part: str
    client: str
    values: tuple[str, ...]
    good: int
    failed: int
    request_id: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class FieldTally:
    """Some requests of a feed entry's ``by_part``, by the values of their ``fields``. It is never stored."""

    fields: tuple[str, ...]
    rows: tuple[TallyRow, ...]
    addresses: int = 0
    """How many client addresses the source has had in the last minutes."""


@dataclass(frozen=True, slots=True)
class ValueCounts:
    """The requests that have one value. The value ``…`` stands for all that are not listed."""

    value: str
    failures: int
    requests: int


@dataclass(frozen=True, slots=True)
class FieldCounts:
    """The values of a field, those with most failures first."""

    field: str
    values: tuple[ValueCounts, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class Lead:
    """Up to three values of a field that have most of the failures.

    A second lead is judged only on the requests that do not have the values of the first.
    """

    field: str
    values: tuple[str, ...]
    share_of_failures: float
    """The share of all failures that have one of these values."""
    failed_share: float
    """The share that fails among the requests with these values."""
    others_failed_share: float
    """The share that fails among the requests with the field's other values."""


@dataclass(frozen=True, slots=True)
class LostRoute:
    """A ``host`` for which a proxy has lost a route, and the ``status`` with which it answers instead.

    The host ``…`` stands for all that are not listed, or that the log does not name.
    """

    host: str
    status: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Leads:
    """The comparison of ``failures`` among ``requests``, which were counted between ``since`` and ``until``."""

    since: Timestamp
    until: Timestamp
    failures: int
    requests: int
    found: tuple[Lead, ...]
    alike: tuple[str, ...]
    """The fields whose values all fail alike, if no lead was found."""
    fields: tuple[FieldCounts, ...]
    request_ids: tuple[str, ...] = ()
    failing_addresses: int | None = None
    addresses: int | None = None
    """Both are set if nearly all failures come from a few of the clients' addresses."""
    lost_routes: tuple[LostRoute, ...] = ()

    def hold_at(self, failed_at: float) -> bool:
        """Return whether these leads are recent enough for a request that failed at ``failed_at``.

        Older leads may mislead, because the cause of the failures can change.
        """
        return failed_at <= self.until + HOLD_SECONDS
