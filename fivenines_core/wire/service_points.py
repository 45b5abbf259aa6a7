"""A service's counts over time, as ``GET /v1/points`` of a collector answers (pure; a contract module)."""

import msgspec

from fivenines_core.wire.observation import Level, Vantage

STORE = "/"
"""Stands for all tables that belong to no service; no service can have this name."""
SOURCES = (
    (Vantage.CANARY, Level.ATTEMPT),
    (Vantage.SERVER, Level.ATTEMPT),
    (Vantage.CUSTOMER, Level.ATTEMPT),
    (Vantage.CUSTOMER, Level.CALL),
)
"""Who counted. Sources are never added up: the first that has counts speaks for a service."""
SERVICES_MOST = 100


class Point(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """``counts``: good and bad (kind ``tables``) or the latency histogram, of one step. Those of several ledgers add up."""

    service: str
    source: int
    start: int
    counts: list[int]
