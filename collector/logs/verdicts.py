"""Decide from a line's status how its request counts (pure)."""

from enum import IntEnum
from functools import cache

import numpy as np
from numpy.typing import NDArray

PATIENCE_SECONDS = 1.0
"""A caller that leaves sooner than this has changed its mind, and has not given up on a slow service."""
CALLER_LEFT = "499"
NO_RESPONSE = "0"
NOT_A_REQUEST = "no request"
"""These three are common statuses, for which each program has its own words (:mod:`collector.logs.meanings`)."""


class Verdict(IntEnum):
    """The way in which a request counts, with the reason."""

    GOOD = 0
    FAILED = 1
    GAVE_UP = 2
    GAVE_UP_UNTIMED = 3
    """The log does not show how long the caller waited."""
    LEFT_AT_ONCE = 4
    CALLERS_FAULT = 5
    EXCLUDED = 6
    OWN_PROBE = 7
    NO_REQUEST = 8
    """It is a plain TCP connection, a stream without a status, or a proxy's request to itself."""
    UNREADABLE = 9
    """Its format is known, but its time or status is not valid."""
    TOO_SLOW = 10
    OTHER_SERVICE = 11
    """The setting ``total`` does not select it."""
    NO_BACKEND = 12
    """HAProxy has answered a scanner (:mod:`collector.logs.backends`)."""
    NOTE = 13
    UNKNOWN_FORMAT = 14
    UNKNOWN_FAILURE = 15
    """Its format is unknown, and it looks like a failed request."""
    LOST_ROUTE = 16
    """The proxy has no route for something that it has served (:mod:`collector.logs.served_routes`, ``backends``)."""
    FORMER_ROUTE = 17
    """It has no route for something that it last served longer ago."""
    NO_ROUTE = 18
    """It has no route for something that it has never served."""
    HEALTH_CHECK = 19


FAILURES = (Verdict.FAILED, Verdict.GAVE_UP, Verdict.GAVE_UP_UNTIMED, Verdict.TOO_SLOW, Verdict.LOST_ROUTE)
COUNTED = (Verdict.GOOD, *FAILURES)
NOT_SERVED = (Verdict.NO_BACKEND, Verdict.FORMER_ROUTE, Verdict.NO_ROUTE)
"""A success in a file that is read later may still turn these into failures."""
LEFT_OUT = (Verdict.LEFT_AT_ONCE, Verdict.CALLERS_FAULT, Verdict.EXCLUDED, Verdict.HEALTH_CHECK, *NOT_SERVED)
"""These are requests of the service's customers too, but neither good nor failed."""


def have_verdict(verdicts: NDArray[np.int64], chosen: tuple[Verdict, ...]) -> NDArray[np.bool_]:
    """Mark the ``verdicts`` that are among the ``chosen`` ones, in a tenth of the time of ``np.isin``."""
    return _lookup_of(chosen)[verdicts]


@cache
def _lookup_of(chosen: tuple[Verdict, ...]) -> NDArray[np.bool_]:
    return np.array([verdict in chosen for verdict in Verdict])


def verdict_of(status: str) -> Verdict:
    """Return how a common status counts."""
    if status == NOT_A_REQUEST:
        return Verdict.NO_REQUEST
    if status == CALLER_LEFT:
        return Verdict.GAVE_UP
    if status == NO_RESPONSE:
        return Verdict.FAILED
    if len(status) != 3 or not (status.isascii() and status.isdecimal()):
        return Verdict.UNREADABLE
    if status.startswith("4"):
        return Verdict.CALLERS_FAULT
    return Verdict.FAILED if status >= "500" else Verdict.GOOD
