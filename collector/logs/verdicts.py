"""Decide from a line's status how its request counts (pure)."""

from enum import IntEnum

PATIENCE_SECONDS = 1.0
"""A caller that leaves sooner than this has changed its mind, and has not given up on a slow service."""
_GAVE_UP = "499"
NO_RESPONSE = "0"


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
    """Envoy and AWS log plain TCP connections in the same format, and Traefik logs WebSockets without a status."""
    UNREADABLE = 9
    TOO_SLOW = 10
    OTHER_SERVICE = 11
    """The setting ``total`` does not select it."""


FAILURES = (Verdict.FAILED, Verdict.GAVE_UP, Verdict.GAVE_UP_UNTIMED, Verdict.TOO_SLOW)
COUNTED = (Verdict.GOOD, *FAILURES)
LEFT_OUT = (Verdict.LEFT_AT_ONCE, Verdict.CALLERS_FAULT, Verdict.EXCLUDED)
"""These are requests of the service's customers too, but neither good nor failed."""


def common_status(status: str, flags: str) -> str:
    """Return 499 for a caller that gave up, however the server writes that, and 0 for any other lack of a response."""
    if status == "460":  # at AWS
        return _GAVE_UP
    if flags.startswith(("CR", "cR")) and status == "-1":  # HAProxy has not got a whole request
        return "400"
    if flags.startswith(("CH", "CQ", "CC")):  # HAProxy logs 400 or 503 for a caller that left before the response
        return _GAVE_UP
    if status not in ("0", "000", "-", "-1"):
        return status
    # Caddy has no flags, and logs 0 if the caller has left. Envoy adds DC then.
    return _GAVE_UP if (status == "0" and not flags) or "DC" in flags.split(",") else NO_RESPONSE


def verdict_of(status: str) -> Verdict:
    """Return how a :func:`common_status` counts."""
    if status == _GAVE_UP:
        return Verdict.GAVE_UP
    if status == NO_RESPONSE:
        return Verdict.FAILED
    if len(status) != 3 or not (status.isascii() and status.isdecimal()):
        return Verdict.UNREADABLE
    if status.startswith("4"):
        return Verdict.CALLERS_FAULT
    return Verdict.FAILED if status >= "500" else Verdict.GOOD
