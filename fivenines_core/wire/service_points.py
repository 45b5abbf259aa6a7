"""The response format of the collector's ``GET /v1/points``: each service's counts over time (pure)."""

import msgspec

from fivenines_core.wire.categories import Level, Source

STORE = "/"
"""The pseudo-service for all tables that belong to no service. No real service can have this name."""
ALL_SERVICES = ""
"""The pseudo-service for the sum of all services, which the kind ``locations`` returns if none is named."""
SOURCES = (
    (Source.CANARY, Level.ATTEMPT),
    (Source.SERVER, Level.ATTEMPT),
    (Source.CUSTOMER, Level.ATTEMPT),
    (Source.CUSTOMER, Level.CALL),
)
"""The observers and units that counts can come from, best first. A service uses only the first that has counts."""
MAX_SERVICES = 100


class Point(msgspec.Struct, frozen=True, array_like=True, omit_defaults=True, gc=False):
    """One service's counts in the time step that begins at ``start``. Points from several collectors can be summed.

    ``source`` is an index into ``SOURCES``. ``counts`` holds the latency histogram if the query's kind is ``latency``,
    the number of requests that are neither good nor bad if it is ``left_out``,
    and otherwise the numbers of good and bad requests. For the kind ``cells``, ``service`` is the name of a check or
    a DynamoDB endpoint, and ``location`` is where it was probed from. For the kind ``locations`` there is one point for
    each service and location over all steps, with the counts of :mod:`fivenines_core.model.location_counts`.
    """

    service: str
    source: int
    start: int
    counts: list[int]
    location: str = ""
