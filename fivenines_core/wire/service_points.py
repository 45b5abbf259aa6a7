"""The response format of the collector's ``GET /v1/points``: each service's counts over time (pure)."""

import msgspec

from fivenines_core.wire.observation import Level, Vantage

STORE = "/"
"""The pseudo-service for all tables that belong to no service. No real service can have this name."""
SOURCES = (
    (Vantage.CANARY, Level.ATTEMPT),
    (Vantage.SERVER, Level.ATTEMPT),
    (Vantage.CUSTOMER, Level.ATTEMPT),
    (Vantage.CUSTOMER, Level.CALL),
)
"""Sources of counts, in order of preference. They are never summed: a service uses the first that has counts."""
MAX_SERVICES = 100


class Point(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """One time step of a service's counts from one source. Points from several ledgers can be summed.

    ``counts`` is good and bad (kind ``tables``) or the latency histogram.
    """

    service: str
    source: int
    start: int
    counts: list[int]
